import { execFile } from "node:child_process";
import { X509Certificate, createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectPlain } from "node:net";
import { type TLSSocket, connect as connectTls } from "node:tls";
import { promisify } from "node:util";
import { type TlsOptions, connect } from "@kvs/client";
import { type ClientTls } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type KeyPair } from "../src/certificates/authority.ts";
import { explain } from "../src/explain.ts";
import { TestAuthority, TestServer, type Texts, days, selfSigned } from "./tls-world.ts";

const WAIT_MS = 120_000;
const { network } = createNodeEnvironment();
const [own, other] = await Promise.all([TestAuthority.make(), TestAuthority.make()]);
const authority = own.certificate;
const revoked = await own.node("n2");
const ann = await own.user("ann");
const texts: Texts = { ...(await own.node("n1")), authority, revoked: await own.revoke(revoked) };

/** Certificates of the node n2, each with one fault, and what is said about it. */
const FAULTY: readonly (readonly [string, KeyPair, string])[] = [
  ["of another authority", await other.node("n2"), "is not signed by a known authority"],
  ["that has expired", await own.node("n2", days(-2, -1)), "has expired"],
  ["that is not valid yet", await own.node("n2", days(1, 2)), "is not valid yet"],
  ["that is revoked", revoked, "is revoked"],
  ["that signs itself", await selfSigned(), "is self-signed"],
];

const server = new TestServer(texts);
beforeAll(() => server.start({ tlsRequireClientCertificate: true }));
afterAll(() => server[Symbol.asyncDispose]());

async function get(path: string, tls: ClientTls, { port }: TestServer = server): Promise<string> {
  const { status, body } = await network.request(`https://127.0.0.1:${port}${path}`, { tls });
  return `${status} ${String(Buffer.from(body!))}`;
}

async function shownBy(
  { port }: TestServer,
  trusted: string = authority,
): Promise<string | undefined> {
  const { identity } = await network.request(`https://127.0.0.1:${port}/ready`, {
    tls: { authority: trusted },
  });
  return identity?.fingerprint;
}

function fingerprintOf({ certificate }: Pick<KeyPair, "certificate">): string {
  return new X509Certificate(certificate).fingerprint256;
}

describe("the server", () => {
  test("serves clients, HTTP and nodes on one port", async () => {
    await using database = await connect(server.url, {
      tls: { authority: Buffer.from(authority), ...ann },
    });
    const value = "x".repeat(3 << 20);

    await database.kv.put("long", value);

    expect((await database.kv.get("long")) === value).toBe(true);
    expect(await get("/metrics", { authority, ...ann })).toMatch(
      /^200 .*kvs_tls_plain_connections 0/s,
    );
    const tls = { authority, ...(await own.node("n2")) };
    const peer = await network.connect(`wss://127.0.0.1:${server.port}/peer`, { tls });
    peer.close("discard");
    expect(peer.isEncrypted).toBe(true);
  });

  test.for([...FAULTY, ["for servers only", undefined, "is not valid for this purpose"] as const])(
    "refuses a certificate %s at each listener, and says why",
    async ([, pair, problem]) => {
      const tls = { authority, ...(pair ?? (await own.node("n2", { usages: ["server"] }))) };
      const reason = `the certificate ${problem}`;

      await expect(connect(server.url, { tls })).rejects.toThrow(
        `refused the connection: ${reason}`,
      );
      expect(await get("/health", tls)).toContain(`403 ${reason}`);
      await expect(network.connect(`wss://127.0.0.1:${server.port}/peer`, { tls })).rejects.toThrow(
        reason,
      );
      expect(server.log).toContainEqual(expect.stringMatching(`^a peer was refused .* ${reason}`));
    },
  );

  test("answers only probes without a certificate, and takes no user for a node", async () => {
    const peerUrl = `wss://127.0.0.1:${server.port}/peer`;

    expect(await get("/ready", { authority })).toBe("200 ready\n");
    expect(await get("/health", { authority })).toMatch(/^200 /);
    expect(await get("/cluster", { authority })).toBe("403 a client certificate is required\n");
    await expect(connect(server.url, { tls: { authority } })).rejects.toThrow(
      "a client certificate is required",
    );
    await expect(network.connect(peerUrl, { tls: { authority, ...ann } })).rejects.toThrow(
      "is not a node certificate",
    );
  });

  test("lets the administrator's certificate in without an account, and no other", async () => {
    await using guarded = new TestServer(texts);
    await guarded.start({ login: "required", adminCertificate: "operator" });
    const tls = { authority, ...(await own.user("operator")) };

    await using database = await connect(guarded.url, { tls });
    await database.kv.put("a", 1);

    expect(await get("/metrics", tls, guarded)).toMatch(/^200 /);
    expect(await get("/v1/operations", tls, guarded)).toMatch(/^200 /);
    expect(await get("/v1/me", tls, guarded)).toContain('"operator (certificate)"');
    expect(await get("/metrics", { authority, ...ann }, guarded)).toMatch(/^401 /);
    const stranger = { authority, ...(await other.user("operator")) };
    expect(await get("/metrics", stranger, guarded)).toMatch(/^403 /);
  });

  test("speaks TLS 1.2 and 1.3, and not 1.1", async () => {
    const shake = async (maxVersion: "TLSv1.1" | "TLSv1.2" | "TLSv1.3"): Promise<string | null> => {
      const old = { minVersion: "TLSv1", ciphers: "DEFAULT@SECLEVEL=0" } as const;
      const socket: TLSSocket = connectTls({
        host: "127.0.0.1",
        port: server.port,
        ca: authority,
        maxVersion,
        ...old,
      });
      await once(socket, "secureConnect");
      const version = socket.getProtocol();
      socket.destroy();
      return version;
    };

    expect([await shake("TLSv1.2"), await shake("TLSv1.3")]).toEqual(["TLSv1.2", "TLSv1.3"]);
    await expect(shake("TLSv1.1")).rejects.toThrow("alert protocol version");
  });

  test("tells a plain client to use TLS", async () => {
    const answer = await network.request(`http://127.0.0.1:${server.port}/health`);

    expect([answer.status, String(Buffer.from(answer.body!))]).toEqual([
      426,
      "this port requires TLS: use kvss:// or https://\n",
    ]);
    await expect(connect(server.url.replace("kvss", "kvs"))).rejects.toThrow(
      "requires TLS; use kvss://",
    );
  });

  test.skipIf(process.platform === "win32")(
    "passes the health check of the container",
    async () => {
      const dockerfile = readFileSync(new URL("../../../Dockerfile", import.meta.url), "utf8");
      const [, command = "false"] = /^HEALTHCHECK .*? CMD (.*)$/m.exec(dockerfile) ?? [];
      const env = { PATH: process.env["PATH"], KVS_PORT: String(server.port) };

      expect(await promisify(execFile)("sh", ["-c", command], { env })).toEqual({
        stdout: "",
        stderr: "",
      });
    },
  );
});

describe("a client", () => {
  test.for([
    ...FAULTY,
    ["for clients only", { usages: ["client"] }, "is not valid for this purpose"] as const,
    ["of another host", { hosts: ["db.example"] }, "does not match the host name"] as const,
  ])("refuses a server with a certificate %s, and says why", async ([, made, problem]) => {
    const pair = "key" in made ? made : await own.node("n2", made);
    let arrivals = 0;
    const refusalOf = (): string => String(arrivals++);
    const listening = { host: "127.0.0.1", port: 0, refusalOf, connection: () => undefined };
    const listener = await network.listen({ ...listening, tls: { ...pair, acceptsPlain: true } });
    const tls = { authority, revoked: texts.revoked };
    const reason = `the server's certificate ${problem}`;

    await expect(connect(`kvss://127.0.0.1:${listener.port}`, { tls })).rejects.toThrow(reason);
    await expect(network.request(`https://127.0.0.1:${listener.port}/`, { tls })).rejects.toThrow(
      reason,
    );

    await listener.close();
    expect(arrivals).toBe(0);
  });

  test("that knows another authority is told kvsctl's flag", async () => {
    const tls = { authority: other.certificate };

    const error: unknown = await connect(server.url, { tls }).catch((thrown: unknown) => thrown);

    expect(explain(error)).toMatch(
      /not signed by a known authority.*\n.*--tls-authority-file FILE/,
    );
  });

  test("does not fall back at a server without TLS", async () => {
    let connections = 0;
    const listener = await network.listen({
      host: "127.0.0.1",
      port: 0,
      connection: () => connections++,
    });

    await expect(connect(`kvss://127.0.0.1:${listener.port}`)).rejects.toThrow(
      "does not use TLS; connect with kvs://",
    );

    await listener.close();
    expect(connections).toBe(0);
  });

  test.for<readonly [TlsOptions, string]>([
    [
      { authority: "authority.pem" },
      "tls.authority must be the contents of a PEM file, not a file name",
    ],
    [{ authority: "nothing" }, 'authority: the file has no PEM block "BEGIN CERTIFICATE"'],
    [{ certificate: ann.certificate }, "must be specified together"],
    [
      { certificate: ann.certificate, key: revoked.key },
      "key: the key does not match the certificate",
    ],
    [{ ca: authority } as TlsOptions, "authority"],
  ])("names the mistake in its options: %#", async ([tls, message]) => {
    await expect(connect(server.url, { tls })).rejects.toThrow(message);
  });

  test("refuses options of TLS for a plain URL", async () => {
    await expect(connect("kvs://127.0.0.1:1", { tls: {} })).rejects.toThrow("use kvss://");
  });
});

describe("files", () => {
  const encryptedKey = createPrivateKey(texts.key).export({
    type: "pkcs8",
    format: "pem",
    cipher: "aes-256-cbc",
    passphrase: "x",
  });
  const BAD: readonly (readonly [Partial<Texts>, RegExp])[] = [
    [{ key: ann.key }, /the key \S+: the key does not match the certificate/],
    [{ key: encryptedKey }, /the key \S+: the key is encrypted with a passphrase/],
    [
      { key: texts.key.slice(0, 100) },
      /the key \S+: the file does not contain a complete private key/,
    ],
    [{ certificate: "" }, /the certificate \S+: the file is empty/],
    [
      { certificate: texts.key },
      /the certificate \S+: the file has no PEM block "BEGIN CERTIFICATE"/,
    ],
    [FAULTY[1]![1], /the certificate \S+: it expired at/],
    [FAULTY[2]![1], /the certificate \S+: it is not valid before/],
    [
      { authority: authority + other.certificate.slice(0, 200) },
      /the authority \S+: the file is truncated/,
    ],
    [{ revoked: "" }, /the certificate revocation list \S+: the file is empty/],
  ];

  test.for(BAD)(
    "that are unusable stop a start, and leave a running server as it was: %#",
    async ([changed, reason]) => {
      await using starting = new TestServer({ ...texts, ...changed });

      await server.reload({ ...texts, ...changed });

      await expect(starting.start()).rejects.toThrow(reason);
      expect(server.log.at(-1)).toMatch(reason);
      expect(await shownBy(server)).toBe(fingerprintOf(texts));
      expect(await get("/ready", { authority, ...revoked })).toMatch(/^403/);
      expect(server.log.join()).not.toContain(texts.key.split("\n")[1]);
    },
  );

  test("that other nodes would refuse are not taken", async () => {
    const harmful = [
      await own.node("n2"),
      await other.node("n1"),
      await own.node("n1", { usages: ["server"] }),
      { authority: other.certificate },
    ];

    for (const changed of harmful) {
      await server.reload({ ...texts, ...changed });

      expect(server.log.at(-1)).toMatch(/^could not reload a TLS file/);
      expect(await shownBy(server)).toBe(fingerprintOf(texts));
      expect(await get("/ready", { authority, ...ann })).toMatch(/^200/);
    }
  });

  test("are read when a link is swapped, with CRLF and a byte order mark", async () => {
    const renewed = { ...texts, ...(await own.node("n1")) };
    const ofWindows = Object.entries(renewed).map(
      ([name, text]) => [name, `\uFEFF${text.replaceAll("\n", "\r\n")}`] as const,
    );

    server.write(Object.fromEntries(ofWindows));

    await vi.waitUntil(async () => (await shownBy(server)) === fingerprintOf(renewed), WAIT_MS);
    expect(server.log.at(-1)).toMatch(/^the certificates were reloaded/);
  });

  test("end the open connections of certificates that no longer count, and no others", async () => {
    const both = authority + other.certificate;
    await server.reload({ ...texts, authority: both });
    const [bob, eve] = [await own.user("bob"), await other.user("eve")];
    const open = async (pair: KeyPair) => {
      const database = await connect(server.url, {
        tls: { authority, ...pair },
        timeoutMs: WAIT_MS,
      });
      return { database, transaction: await database.begin() };
    };
    const clients = [await open(ann), await open(bob), await open(eve)];

    // The broken key must not delay the rest.
    await server.reload({ key: "", authority, revoked: await own.revoke(bob) });

    const cutOff = ["bob the certificate is revoked", "eve the certificate is not signed"];
    await vi.waitUntil(() => cutOff.every((text) => server.log.join().includes(text)), WAIT_MS);
    const commits = clients.map(async ({ transaction }, at) => {
      await transaction.put(`by-${at}`, 1);
      await transaction.commit();
    });
    const outcomes = await Promise.all(commits.map((each) => each.then(() => "committed", String)));
    const lost: unknown = expect.stringMatching(/^KvsError: CON/);
    expect(outcomes).toEqual(["committed", lost, lost]);
    await Promise.all(clients.map(({ database }) => database.close()));
  });
});

test("a socket that stalls before or in its handshake is closed and counted", async () => {
  const listener = await network.listen({
    host: "127.0.0.1",
    port: 0,
    tls: texts,
    handshakeTimeoutMs: 50,
    connection: () => undefined,
  });
  const sockets = [0, 1].map(() =>
    connectPlain(listener.port, "127.0.0.1")
      .on("error", () => undefined)
      .resume(),
  );

  sockets[1]!.write(Buffer.of(22, 3, 1));

  await Promise.all(
    sockets.map((socket) => new Promise((resolve) => socket.once("close", resolve))),
  );
  await listener.close();
  expect(listener.silentCount).toBe(2);
});
