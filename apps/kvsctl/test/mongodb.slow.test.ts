import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type RunningServer, loadConfig, runServer } from "@kvs/server-app";
import { MongoClient, type MongoClientOptions } from "mongodb";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  type KeyPair,
  issue,
  makeAuthority,
  makeRevocationList,
} from "../src/certificates/authority.ts";

const VALIDITY = { from: new Date(Date.now() - 60_000), until: new Date(Date.now() + 86_400_000) };
const PASSWORD = { auth: { username: "root", password: "correct horse" } };

const folder = mkdtempSync(join(tmpdir(), "kvs-mongodb-"));
const clients: MongoClient[] = [];
let authority: KeyPair;
let server: RunningServer;

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function writeServerFiles(): Promise<Record<string, string>> {
  const holder = { commonName: "server", usages: ["server"], hosts: ["127.0.0.1"] } as const;
  const { certificate, key } = await issue(authority, { ...holder, ...VALIDITY });
  return { tlsCertificateFile: write("own.pem", certificate), tlsKeyFile: write("own.key", key) };
}

function drive(options: MongoClientOptions): MongoClient {
  const uri = `mongodb://127.0.0.1:${server.mongodbPort}`;
  const tls = options.tls === false ? {} : { tls: true, ca: authority.certificate };
  clients.push(new MongoClient(uri, { ...tls, ...options }));
  return clients.at(-1)!;
}

async function withCertificate(commonName: string): Promise<MongoClientOptions> {
  const pair = await issue(authority, { commonName, usages: ["client"], ...VALIDITY });
  return { cert: pair.certificate, key: pair.key, authMechanism: "MONGODB-X509" };
}

/** Why the driver's first look at the server fails. */
function firstFailure(client: MongoClient): Promise<Error> {
  client.connect().catch(() => undefined);
  return new Promise((resolve) => client.once("serverHeartbeatFailed", (e) => resolve(e.failure)));
}

beforeAll(async () => {
  authority = await makeAuthority(VALIDITY);
  const flags = {
    ...(await writeServerFiles()),
    tlsAuthorityFile: write("authority.pem", authority.certificate),
    tlsRevokedFile: write("revoked.pem", await makeRevocationList(authority, new Map())),
    networkEncryption: "required",
    firstAdmin: "root",
    firstAdminPasswordFile: write("password", PASSWORD.auth.password),
    port: 0,
    mongodbPort: "0",
    memory: "4MB",
    walSegmentSize: "1MB",
  };
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  server = await runServer(environment, loadConfig({ variables: {}, flags }));
  await using own = await connect(`kvss://127.0.0.1:${server.port}/default`, {
    user: "root",
    password: PASSWORD.auth.password,
    tls: { authority: authority.certificate },
  });
  await own.users().create("grace", { roles: ["write@shop"] });
});

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await server.close();
  rmSync(folder, { recursive: true });
});

test("over TLS a driver logs in by password or by certificate, and a certificate alone is no login", async () => {
  const { authMechanism, ...shown } = await withCertificate("grace");
  const orders = (options: MongoClientOptions) => drive(options).db("shop").collection("orders");

  await orders({ ...shown, authMechanism: authMechanism! }).insertOne({ n: 1 });

  expect(await orders(PASSWORD).findOne()).toMatchObject({ n: 1 });
  await expect(orders(shown).findOne()).rejects.toThrow("requires authentication");
  await expect(orders(await withCertificate("nobody")).findOne()).rejects.toMatchObject({
    code: 18,
  });
});

test("a driver without TLS is not served where it is required", async () => {
  expect((await firstFailure(drive({ tls: false }))).name).toBe("MongoNetworkError");
});

test("a revoked certificate loses its connections, and is told why", async () => {
  const options = await withCertificate("grace");
  const client = await drive(options).connect();
  const cut = new Promise((resolve) => client.once("serverHeartbeatFailed", resolve));
  const { serialNumber } = new X509Certificate(options.cert as string);

  write("revoked.pem", await makeRevocationList(authority, new Map([[serialNumber, new Date()]])));
  await server.reload!();

  await cut;
  expect((await firstFailure(drive(options))).message).toContain("the certificate is revoked");
});

test("the gateway shows a renewed certificate without a restart", async () => {
  const shown = new Set<string>();
  const checkServerIdentity = (
    _host: string,
    { fingerprint }: { fingerprint: string },
  ): undefined => void shown.add(fingerprint);
  await (await drive({ checkServerIdentity }).connect()).close();

  await writeServerFiles();
  await server.reload!();
  await drive({ checkServerIdentity }).connect();

  expect(shown.size).toBe(2);
});
