import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { decodeUtf8, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { createNodeEnvironment } from "@kvs/node";
import { freePorts } from "@kvs/server-app/testing";
import { expect, test, vi } from "vitest";
import { TestAuthority, TestServer } from "./tls-world.ts";

const NAMES = ["n1", "n2"];
const PASSWORD = "a long password";
const ROOT = { authorization: `Basic ${btoa(`root:${PASSWORD}`)}` };
const KEY = "PUT /databases/shop/keys/k";
const TASKS = "/databases/shop/collections/tasks";
const SECRET = Buffer.alloc(32, 7);
const JWTS = {
  jwtIssuer: "i",
  jwtAlgorithms: "HS256",
  jwtRuledDatabase: "shop",
  limitRuledQueryTime: "0",
};

function memberOf(org: string): { headers: object } {
  const signed = [{ alg: "HS256" }, { iss: "i", sub: "ada", exp: 2 ** 32, org }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = createHmac("sha256", SECRET).update(signed).digest("base64url");
  return { headers: { authorization: `Bearer ${signed}.${signature}` } };
}

test("over TLS a follower passes an HTTP write on under its caller's name, which only a member may give", async () => {
  const made = await TestAuthority.make();
  const authority = made.certificate;
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const clusterNodes = NAMES.map((name, at) => `${name}=${addresses[at]}`).join();
  await using stack = new AsyncDisposableStack();
  await Promise.all(
    NAMES.map(async (nodeName) => {
      const texts = { ...(await made.node(nodeName)), authority, revoked: await made.revoke() };
      const node = stack.use(new TestServer(texts));
      const firstAdminPasswordFile = join(node.folder, "password");
      writeFileSync(firstAdminPasswordFile, PASSWORD);
      const jwtKeysFile = join(node.folder, "jwk.json");
      writeFileSync(jwtKeysFile, JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") }));
      const login = { firstAdmin: "root", firstAdminPasswordFile, jwtKeysFile, ...JWTS };
      // The leader must stay: the test sends some requests to it, and others to the follower.
      return node.start({ nodeName, clusterNodes, electionTimeout: "3s", ...login });
    }),
  );
  const { network } = createNodeEnvironment();
  const ask = (at: number, line: string, who: { headers?: object; tls?: object }, json = "") => {
    const [method, path] = line.split(" ") as [string, string];
    const headers = new Map(Object.entries(who.headers ?? {}));
    const options = { method, headers, body: encodeUtf8(json), tls: { authority, ...who.tls } };
    return network.request(`https://${addresses[at]}/v1${path}`, {
      ...options,
      timeoutMs: 120_000,
    });
  };
  const root = { headers: ROOT };
  await vi.waitFor(
    async () => expect((await ask(0, KEY, root, "1")).status).toBe(200),
    { timeout: 240_000, interval: 1000 }, // the first leader makes the account
  );
  const { leaderName } = JSON.parse(decodeUtf8((await ask(0, "GET /cluster", root)).body!));
  const leader = NAMES.indexOf(leaderName);
  await ask(1 - leader, "PUT /users/ada", root, '{"roles": ["readWrite@shop"]}');
  await ask(1 - leader, "PUT /users/eve", root, '{"roles": ["read@shop"]}');
  const [ada, eve] = [await made.user("ada"), await made.user("eve")];
  const claimed = { type: "jwt", name: "root", roles: ["admin"], method: "jwt", address: "" };
  const headers = { "kvs-forwarded": encodeBase64(encodeDocument(claimed)) };

  const forwarded = await Promise.all([ada, eve].map((tls) => ask(1 - leader, KEY, { tls }, "2")));
  const certificates = [{}, eve, await made.node("no-member")];
  const forged = await Promise.all(
    certificates.map((tls) => ask(leader, KEY, { headers, tls }, "3")),
  );

  expect(forwarded.map(({ status }) => status)).toEqual([200, 403]);
  expect(forged.map(({ status }) => status)).toEqual([401, 403, 403]);
  expect(decodeUtf8((await ask(leader, "GET /databases/shop/keys/k", root)).body!)).toBe("2\n");

  // The claims of a ruled JWT go along with its name.
  const insert = async (who: object): Promise<number> =>
    (await ask(1 - leader, `POST ${TASKS}/documents`, who, '{"org": "red"}')).status;
  await insert(root);
  await ask(leader, `PUT ${TASKS}/rules`, root, '{"read": {}, "write": {"org": "$$user.org"}}');
  expect([await insert(memberOf("red")), await insert(memberOf("blue"))]).toEqual([201, 403]);

  // The token itself is not passed on, so the other node learns of its logout from the principal alone.
  const { token } = JSON.parse(decodeUtf8((await ask(1 - leader, "POST /login", root)).body!));
  const session = { headers: { authorization: `Bearer ${token}` } };
  expect((await ask(1 - leader, KEY, session, "4")).status).toBe(200);
  await ask(1 - leader, "POST /logout", session);
  expect((await ask(leader, "GET /me", session)).status).toBe(401);
});
