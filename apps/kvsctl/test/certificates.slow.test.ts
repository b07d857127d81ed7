import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// `toLegacyObject` of Node.js 24.21 leaves this module incomplete unless it is loaded before.
process.getBuiltinModule("node:tls");

const folder = mkdtempSync(join(tmpdir(), "kvsctl-certificates-"));
let kvsctl: WarmKvsctl;

const fileOf = (name: string): string => join(folder, "certificates", name);
const read = (name: string): string => readFileSync(fileOf(name), "utf8");

function run(...words: string[]): Promise<Ending> {
  return kvsctl.run(words, { cwd: folder });
}

async function certificates(...words: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run("certificate", ...words);
  expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
  return stdout;
}

beforeAll(async () => {
  kvsctl = new WarmKvsctl();
  await certificates("create-authority");
  await certificates("create-node", "n1", "--host", "db.example", "--host", "10.0.0.1");
  await certificates("create-client", "ann");
});

afterAll(async () => {
  await kvsctl.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("a node's certificate names the node and its hosts, and the authority has signed it", () => {
  const node = new X509Certificate(read("node-n1.pem"));

  expect(node.subjectAltName).toMatch(
    /^DNS:db.example, IP Address:10.0.0.1, DNS:localhost, .*URI:kvs:\/\/node\/n1$/,
  );
  expect(node.verify(new X509Certificate(read("authority.pem")).publicKey)).toBe(true);
  expect(new X509Certificate(read("client-ann.pem")).subjectAltName).toBe(undefined);
});

test.skipIf(process.platform === "win32")("only their owner reads private keys", () => {
  const modes = ["authority", "node-n1", "client-ann"].map(
    (name) => statSync(fileOf(`${name}.key`)).mode & 0o777,
  );

  expect(modes).toEqual([0o600, 0o600, 0o600]);
});

test.each([
  [
    ["create-authority"],
    "authority.pem already exists; to create a new authority, choose another directory",
  ],
  [
    ["create-client", "ann"],
    "client-ann.pem already exists; to renew the certificate, pass --replace",
  ],
  [["create-client", "a\nb"], "no control characters"],
  [["create-client", "bob", "--dir", "elsewhere"], "there is no certificate authority in"],
  [["create-node", "n2", "--host", "db:5000"], "without a port"],
  [["create-node", "n2", "--days", "0"], "from 1 to"],
  [["revoke", "certificates/authority.pem"], "was not issued by the authority"],
  [["revoke", "certificates/client-ann.key"], "does not contain a PEM-encoded certificate"],
  [["show", "missing.pem"], "missing.pem does not exist"],
])("certificate %j is refused, and changes nothing", async (words, message) => {
  const contents = (): string[] => readdirSync(fileOf("")).map((name) => read(name));
  const before = contents();

  const { exitCode, stderr } = await run("certificate", ...words);

  expect([exitCode !== 0, stderr]).toEqual([true, expect.stringContaining(message)]);
  expect(contents()).toEqual(before);
});

test.each(['../a, O=b+CN="c" \\', "#0c0141", "zoë"])(
  "the name %s stays text, in a file of the folder",
  async (name) => {
    const { certificate } = JSON.parse(await certificates("create-client", name, "--json")) as {
      certificate: string;
    };

    expect(certificate).toBe(fileOf(`client-${encodeURIComponent(name)}.pem`));
    expect({ ...new X509Certificate(readFileSync(certificate)).toLegacyObject().subject }).toEqual({
      CN: name,
    });
  },
);

test("a certificate that was replaced is kept, and can be revoked once", async () => {
  await certificates("create-client", "bob");
  const { serialNumber } = new X509Certificate(read("client-bob.pem"));
  const kept = fileOf(`client-bob.${serialNumber}.pem`);

  await certificates("create-client", "bob", "--replace");

  expect(await certificates("revoke", kept)).toContain("is revoked");
  expect(await certificates("revoke", kept)).toContain("was already revoked");
  const shown = await certificates("show", kept, fileOf("client-bob.pem"), "--json");
  expect(
    shown
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line) as unknown),
  ).toMatchObject([
    { kind: "client", name: "bob", state: "revoked" },
    { kind: "client", name: "bob", state: "valid" },
  ]);
  expect(await certificates("show")).toMatch(/node-n1.pem +│ node +│ n1 +│ [\d-]+ +│ valid/);
});

test.skipIf(process.platform === "win32")(
  "a server takes the files, serves kvsctl, and reloads at SIGHUP",
  async () => {
    const printed = await certificates("create-node", "node-1");
    const flags = printed
      .trim()
      .split("\n")
      .slice(1)
      .flatMap((line) => line.trim().split(/(?<=^\S+) /));
    const server = await ServerProcess.start({ dataDir: join(folder, "data"), flags });
    const variables = {
      KVS_URL: server.url.replace("kvs", "kvss"),
      KVS_TLS_AUTHORITY: fileOf("authority.pem"),
    };
    const asAnn = [
      "--tls-certificate-file",
      fileOf("client-ann.pem"),
      "--tls-key-file",
      fileOf("client-ann.key"),
    ];
    const secure = (...words: string[]): Promise<Ending> =>
      kvsctl.run(words, { cwd: folder, variables });
    try {
      expect(await secure("put", "k", "v", ...asAnn)).toMatchObject({ exitCode: 0, stderr: "" });
      expect((await secure("get", "k", "--tls-server-name", "other")).stderr).toContain(
        "does not match the host name",
      );
      expect((await run("get", "k", "--url", server.url)).stderr).toContain("requires TLS");
      expect((await run("get", "k", ...asAnn)).stderr).toContain(
        "needs a URL that begins with kvss://",
      );

      server.signal("SIGHUP");

      const isReloaded = (): boolean =>
        server.log.some(({ message }) => message === "the certificates were reloaded");
      await vi.waitUntil(isReloaded, 120_000);
      await certificates("revoke", fileOf("client-ann.pem"));
      await vi.waitUntil(
        async () => (await secure(...asAnn, "get", "k")).stderr.includes("is revoked"),
        120_000,
      );
      expect((await secure("get", "k")).stdout).toContain("v");
    } finally {
      expect((await server.stop()).exitCode).toBe(0);
    }
  },
);

test("a secure demonstration serves its administrator, and nobody else", async () => {
  let tried: Promise<Ending[]> | undefined;

  const ending = await runKvsctl(["demo", "--secure", "--json"], {
    cwd: folder,
    onStdout: (text, kill) => {
      if (tried !== undefined || !text.endsWith("\n")) return;
      const { url, variables } = JSON.parse(text) as {
        url: string;
        variables: Record<string, string>;
      };
      const words = ["put", "k", "v", "--url", url];
      const anonymous = { KVS_TLS_AUTHORITY: variables["KVS_TLS_AUTHORITY"]! };
      tried = Promise.all(
        [variables, anonymous].map((each) => kvsctl.run(words, { cwd: folder, variables: each })),
      );
      void tried.finally(() => kill("SIGINT"));
    },
  });

  expect(ending).toMatchObject({ exitCode: 0, stderr: "" });
  expect(await tried).toMatchObject([
    { exitCode: 0 },
    { exitCode: 1, stderr: expect.stringContaining("UNAUTHENTICATED") },
  ]);
});
