/**
 * Three nodes behind nginx, with the configuration and the flags of docs/operating/proxy.md. Only addresses and the paths of
 * files are replaced. Clients come from several addresses of 127.0.0.0/8, as Linux allows.
 */
import { connectWith } from "@kvs/client/internal";
import { createNodeEnvironment } from "@kvs/node";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { type IncomingMessage } from "node:http";
import { request } from "node:https";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { ServerProcess, freePorts } from "../src/testing/server-process.ts";

const [NGINX, OPENSSL] = [findProgram("nginx"), findProgram("openssl")];
const PAGE = readFileSync(new URL("../../../docs/operating/proxy.md", import.meta.url), "utf8");
const PASSWORD = "a long password";
const SHOP = "/kvs/v1/databases/shop";
const DENIED = "127.0.0.66";

const folder = mkdtempSync(join(tmpdir(), "kvs-nginx-"));
const nodes: ServerProcess[] = [];
let stopNginx: (() => Promise<unknown>) | undefined;
let port = 0;
let authority = "";

interface Asking {
  readonly from?: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

async function open(line: string, asking: Asking = {}): Promise<IncomingMessage> {
  const [method, path] = line.split(" ");
  const { from: localAddress = "127.0.0.2", body } = asking;
  const headers = { host: "db.example.com", ...asking.headers };
  const to = { host: "127.0.0.1", port, servername: "db.example.com", ca: authority };
  const options = { ...to, method, path, headers, localAddress, auth: `root:${PASSWORD}` };
  const [response] = await once(request({ ...options, agent: false }).end(body), "response");
  return response as IncomingMessage;
}

async function ask(line: string, asking?: Asking) {
  const response = await open(line, asking);
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

/** The addresses in the audit records of all nodes that have this text. */
function auditedAddresses(part: string): string[] {
  const files = readdirSync(join(folder, "audit"), { recursive: true, encoding: "utf8" });
  const lines = files
    .filter((file) => file.endsWith(".jsonl"))
    .flatMap((file) => readFileSync(join(folder, "audit", file), "utf8").split("\n"));
  const addresses = lines
    .filter((line) => line.includes(part))
    .map((line) => /"address":"([^"]*)"/.exec(line)![1]!);
  return [...new Set(addresses)];
}

async function startNodes(ports: readonly number[]): Promise<void> {
  writeFileSync(join(folder, "password"), PASSWORD);
  const shared = [
    ...PAGE.match(/^kvs-server (.*)$/m)![1]!.split(" "),
    `--cluster-nodes=${ports.map((each, at) => `n${at}=127.0.0.1:${each}`).join()}`,
    "--first-admin=root",
    `--first-admin-password-file=${join(folder, "password")}`,
    `--network-deny=${DENIED}`,
    "--audit-rules=login,write",
  ];
  const starting = ports.map((each, at) => {
    const own = ["--node-id", `n${at}`, "--port", `${each}`];
    return ServerProcess.start({
      dataDir: join(folder, `n${at}`),
      flags: [...shared, ...own, "--audit-dir", join(folder, "audit", `n${at}`)],
      spawned: (node) => void nodes.push(node),
    });
  });
  await Promise.all(starting);
}

function startNginx(ports: readonly number[]): void {
  const [certificate, key] = [join(folder, "certificate.pem"), join(folder, "key.pem")];
  const request509 = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=proxy";
  const names = ["-addext", "subjectAltName=DNS:db.example.com,IP:127.0.0.1"];
  execFileSync(OPENSSL, [...request509.split(" "), ...names, "-out", certificate, "-keyout", key], {
    stdio: "pipe",
  });
  authority = readFileSync(certificate, "utf8");
  const site = PAGE.match(/```nginx\n(.*?)```/s)![1]!
    .replace("server 127.0.0.1:5000;", ports.map((each) => `server 127.0.0.1:${each};`).join(" "))
    .replace("listen 443", `listen 127.0.0.1:${port}`)
    .replaceAll("/etc/nginx/tls", folder);
  const places = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((name) => `${name}_temp_path ${folder}/${name};`)
    .join(" ");
  const main = `daemon off; master_process off; pid ${folder}/nginx.pid; events {}`;
  writeFileSync(join(folder, "nginx.conf"), `${main} http { access_log off; ${places}\n${site} }`);
  const parameters = ["-e", "stderr", "-c", join(folder, "nginx.conf")];
  execFileSync(NGINX, ["-t", ...parameters], { stdio: "pipe" });
  const nginx = spawn(NGINX, parameters, { stdio: "inherit" });
  const ended = once(nginx, "exit");
  stopNginx = () => (nginx.kill(), ended);
}

beforeAll(async () => {
  const [own, ...ports] = await freePorts(4);
  port = own!;
  await startNodes(ports);
  startNginx(ports);
  const put = () => ask(`PUT ${SHOP}/keys/up`, { body: "1" });
  await vi.waitFor(async () => expect((await put()).status).toBe(200), 60_000);
});

afterAll(async () => {
  await Promise.all([stopNginx?.(), ...nodes.map((node) => node.stop("SIGKILL"))]);
  rmSync(folder, { recursive: true });
});

test("the API takes odd keys and long bodies, and its links have the prefix", async () => {
  const long = JSON.stringify("x".repeat(2 << 20));
  await ask(`PUT ${SHOP}/keys/a%2F..%2Fb%20%3F`, { body: long });

  const created = await ask(`POST ${SHOP}/collections/c/documents`, { body: '{"_id":"a/b"}' });

  expect((await ask(`GET ${SHOP}/keys/a%2F..%2Fb%20%3F`)).text.trim()).toBe(long);
  expect(created.headers.location).toBe(`${SHOP}/collections/c/documents/a%2Fb`);
  expect(JSON.parse((await ask(`GET ${created.headers.location}`)).text)._id).toBe("a/b");
  expect(JSON.parse((await ask("GET /kvs/v1/openapi.json")).text).servers).toEqual([
    { url: "/kvs" },
  ]);
});

test("the console finds its files, and may use the API", async () => {
  const page = await ask("GET /kvs/");
  const links = Array.from(page.text.matchAll(/(?:href|src)="([^"]+)"/g), ([, link]) => link!);
  const headers = { origin: "https://db.example.com", "content-type": "application/json" };

  const paths = links.map((link) => new URL(link, "https://db.example.com/kvs/").pathname);
  const files = await Promise.all(paths.map((path) => ask(`GET ${path}`)));

  expect(files.length).toBeGreaterThan(2);
  expect(files.map(({ status }) => status)).toEqual(files.map(() => 200));
  expect((await ask("GET /kvs")).headers.location).toMatch(/\/kvs\/$/);
  expect((await ask("POST /kvs/v1/login", { headers })).status).toBe(200);
});

test("every node and the leader know the client's address, whatever the client claims", async () => {
  const headers = { "x-forwarded-for": "192.0.2.1" };

  for (const _ of nodes) {
    await ask("PUT /kvs/v1/databases/audited/keys/a", { from: "127.0.0.3", body: "1", headers });
  }

  await expect.poll(() => auditedAddresses('"database":"audited"')).toEqual(["127.0.0.3"]);
  expect((await ask(`GET ${SHOP}/keys/up`, { from: DENIED, headers })).status).toBe(403);
  expect((await ask("POST /kvs/cluster/write")).status).toBe(404);
});

test("connect reaches the leader through the proxy", async () => {
  // A client cannot choose its own address, so a relay gives it one.
  const relay = createServer((outer) => {
    const inner = connect({ host: "127.0.0.1", port, localAddress: "127.0.0.4" });
    for (const socket of [outer, inner]) socket.on("error", () => outer.destroy());
    outer.pipe(inner).pipe(outer);
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void relay.close());
  const host = `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const url = PAGE.match(/connect\("(.*)"\)/)![1]!.replace(
    "db.example.com:443/shop",
    `${host}/wire`,
  );
  const options = { user: "root", password: PASSWORD, tls: { authority } };

  await using db = await connectWith(createNodeEnvironment(), url, options);
  await db.kv.put("a", 1);

  expect(await db.kv.get("a")).toBe(1);
  await expect.poll(() => auditedAddresses('"database":"wire"')).toEqual(["127.0.0.4"]);
});

test("an event is passed on at once, also after an election", async () => {
  await ask(`POST ${SHOP}/changes`);
  const roles = await Promise.all(
    nodes.map(async (node) => (await fetch(`http://127.0.0.1:${node.port}/cluster`)).json()),
  );
  const leader =
    nodes[roles.findIndex((status) => (status as { role: string }).role === "leader")]!;
  // The proxy rotates, so each node has one of these streams.
  const streams: AsyncIterator<string>[] = [];
  for (const _ of nodes) {
    const response = await open(`GET ${SHOP}/changes`);
    onTestFinished(() => void response.destroy());
    streams.push(createInterface(response)[Symbol.asyncIterator]());
  }
  const sees = async (lines: AsyncIterator<string>, key: string): Promise<boolean> => {
    for (;;) {
      const line = await lines.next().catch(() => undefined);
      if (line === undefined || line.done === true) return false;
      if (line.value.includes(`"key":"${key}"`)) return true;
    }
  };
  const seenCount = async (key: string): Promise<number> => {
    const put = () => ask(`PUT ${SHOP}/keys/${key}`, { body: "1" });
    await expect.poll(async () => (await put()).status).toBe(200);
    return (await Promise.all(streams.map((lines) => sees(lines, key)))).filter(Boolean).length;
  };

  expect(await seenCount("before")).toBe(3);
  await leader.stop("SIGKILL");

  expect(await seenCount("afterwards")).toBe(2);
});
