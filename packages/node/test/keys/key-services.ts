/**
 * Vault and moto (a mock of AWS) for tests, on loopback, and a recorder that stands before them or in their place.
 * With `KVS_REWRITE=1 npm run test:rigs -- key-provider` their answers are recorded anew.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type IncomingMessage, type RequestListener, createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished } from "vitest";
import { tempFolder } from "../temp-folder.ts";

const ROOT_TOKEN = "root-token-of-the-test";

/** Serves until the test ends. Returns the address. */
export async function serveHttp(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The address of a server of the test that has just stopped. */
export async function closedAddress(): Promise<string> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return `http://127.0.0.1:${port}`;
}

/** A Vault in memory, which knows `ROOT_TOKEN`. Returns its address. */
export async function startVault(program: string): Promise<string> {
  const address = await closedAddress();
  const flags = ["-dev", "-dev-no-store-token", `-dev-listen-address=${new URL(address).host}`];
  await startProgram([program, "server", ...flags], /Root Token/);
  return address;
}

export async function startMoto(program: string): Promise<string> {
  const command = [program, "--host", "127.0.0.1", "--port", "0"];
  return await startProgram(command, /http:\/\/127\.0\.0\.1:\d+(?=\s)/);
}

async function startProgram([program, ...flags]: string[], ready: RegExp): Promise<string> {
  const env = {
    HOME: await tempFolder(),
    AWS_EC2_METADATA_DISABLED: "true",
    VAULT_DEV_ROOT_TOKEN_ID: ROOT_TOKEN,
  };
  const child = spawn(program!, flags, { env, stdio: ["ignore", "pipe", "pipe"] });
  const ended = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await ended;
  });
  let output = "";
  return await new Promise((resolve, reject) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk: Buffer) => {
        output += chunk.toString();
        const found = ready.exec(output);
        if (found !== null) resolve(found[0]);
      });
    }
    ended.then(() => reject(new Error(`${program} has ended: ${output}`)), reject);
  });
}

interface Exchange {
  readonly request: object;
  readonly status: number;
  readonly answer: string;
}

/** The headers that decide an answer. Those of a signature change with the time. */
const RECORDED_HEADERS = ["x-vault-token", "x-vault-namespace", "x-amz-target"];

/**
 * Stands before the service at `real`. Without one it gives the recorded answers, and the test fails unless its requests
 * are the recorded ones.
 */
export async function recorder(name: string, real: string | undefined): Promise<string> {
  const file = new URL(`recorded/${name}.json`, import.meta.url);
  const recorded = real === undefined ? (JSON.parse(readFileSync(file, "utf8")) as Exchange[]) : [];
  const seen: Exchange[] = [];
  onTestFinished(() => {
    if (real === undefined) expect(seen).toEqual(recorded);
    else if (process.env["KVS_REWRITE"] === "1") writeFileSync(file, JSON.stringify(seen, null, 2));
  });
  async function exchange(incoming: IncomingMessage): Promise<Exchange> {
    const body = await text(incoming);
    const headers = Object.fromEntries(Object.entries(incoming.headers).map(asTexts));
    const named = Object.entries(headers).filter(([header]) => RECORDED_HEADERS.includes(header));
    const request = { path: incoming.url, ...Object.fromEntries(named), body: JSON.parse(body) };
    if (real === undefined) return { status: 500, answer: "", ...recorded[seen.length], request };
    const response = await fetch(`${real}${incoming.url}`, { method: "POST", headers, body });
    return { request, status: response.status, answer: await response.text() };
  }
  return await serveHttp((incoming, response) => {
    void exchange(incoming).then((done) => {
      seen.push(done);
      response.writeHead(done.status).end(done.answer);
    });
  });
}

function asTexts([name, value]: [string, unknown]): [string, string] {
  return [name, String(value)];
}

/** A request of an administrator of Vault. */
export async function askVault(address: string, path: string, body: object = {}): Promise<void> {
  const headers = { "x-vault-token": ROOT_TOKEN };
  const options = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await fetch(`${address}/v1/${path}`, options);
  expect([response.ok, await response.text()]).toEqual([true, expect.any(String)]);
}
