import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { type AddressInfo } from "node:net";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { hasOpenssl, makeCertificates } from "../certificates.ts";
import { closedAddress, recorder, serveHttp } from "./key-services.ts";
import { tempFolder } from "../temp-folder.ts";
import { DATA_KEY, LIFE, TOKEN, failureOf, liveThrough, vault } from "./vault-key-life.ts";

afterEach(() => void vi.unstubAllEnvs());

test("the recorded answers of Vault lead to the same results", async () => {
  expect(await liveThrough(await recorder("vault", undefined))).toEqual(LIFE);
});

test("a Vault that is down or silent is named as such", async () => {
  const down = vault(await closedAddress()).wrap(DATA_KEY);
  expect(await failureOf(down)).toContain("cannot be reached (ECONNREFUSED)");

  const silent = vault(await serveHttp(() => undefined), { timeoutMs: 20 }).wrap(DATA_KEY);
  await expect(silent).rejects.toMatchObject({ code: "KEY_UNAVAILABLE", retryable: true });
  expect(await failureOf(silent)).toContain("did not respond within 20 ms");
});

const OTHER_KEY = `${"A".repeat(43)}=`;

test.each<[number, unknown, string]>([
  [200, null, "an unexpected response"],
  [200, "x".repeat(70_000), "an unexpected response"],
  [200, { data: { ciphertext: `vault:v1:${"A".repeat(1024)}` } }, "an unexpected response"],
  [200, { data: { ciphertext: "vault:v1:AA", plaintext: "AA" } }, "an unexpected response"],
  [200, { data: { ciphertext: "vault:v1:AA", plaintext: OTHER_KEY } }, "an unexpected response"],
  [307, {}, "use the address of the active node"],
  [404, { errors: [] }, "(status 404); check the mount"],
  [502, { errors: [`bad\n\u001B[2J ${TOKEN}`, 7] }, "(status 502: bad [2J ...); try again"],
])("answer %# with status %i wraps nothing", async (status, body, words) => {
  const address = await serveHttp((_, out) => void out.writeHead(status).end(JSON.stringify(body)));

  expect(await failureOf(vault(address).wrap(DATA_KEY))).toContain(words);
});

test("a token that is none is not sent", async () => {
  let requests = 0;
  const provider = vault(await serveHttp((_, response) => void response.end(String(requests++))));
  vi.stubEnv("TOKEN_OF_TEST", `${TOKEN}\r\nx-vault-namespace: other`);

  expect(await failureOf(provider.wrap(DATA_KEY))).toContain("TOKEN_OF_TEST does not contain one");
  expect(requests).toBe(0);
});

test("a certificate is checked against the named authority", async ({ skip }) => {
  skip(!hasOpenssl, "there is no openssl");
  const { authority: pem, server: own } = makeCertificates();
  const authority = join(await tempFolder(), "authority.pem");
  await writeFile(authority, pem);
  const paths: unknown[] = [];
  const server = createServer({ cert: own.certificate, key: own.key }, ({ url }, response) => {
    paths.push(url);
    response.writeHead(403).end();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;

  expect(await failureOf(vault(address).wrap(DATA_KEY))).toContain("is not trusted (UNABLE_TO");
  const trusted = vault(address, { authority, mount: "team/keys" });
  expect(await failureOf(trusted.wrap(DATA_KEY))).toContain("status 403");
  expect(paths).toEqual(["/v1/team/keys/encrypt/kvs"]);
});
