/** What needs real sockets: TLS, and requests that do not come from a node. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { InProcessHub, openReplica, openService, type ServiceOptions } from "../../wiring/index.ts";
import { freeAddresses } from "./free-addresses.ts";
import { ListMachine } from "./service-world.ts";

const TIMEOUT_MS = 120_000;

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-service-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

const hasOpenssl = spawnSync("openssl", ["version"]).status === 0;

/** An authority, a certificate that it has signed, and one that it has not. */
async function makeCertificates() {
  const cwd = await newFolder();
  const make = async (name: string, more = "") => {
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name}`;
    const flags = `${request} -keyout ${name}.key -out ${name}.crt${more}`.split(" ");
    execFileSync("openssl", flags, { cwd, stdio: "ignore" });
    const read = (suffix: string) => readFile(join(cwd, `${name}.${suffix}`), "utf8");
    return { certificate: await read("crt"), key: await read("key") };
  };
  const host = " -addext subjectAltName=IP:127.0.0.1";
  const { certificate: authority } = await make("authority");
  const server = await make("server", `${host} -CA authority.crt -CAkey authority.key`);
  const serverOnly = await make("one-way", `${host} -addext extendedKeyUsage=serverAuth`);
  return {
    authority,
    server,
    serverOnly,
    unnamed: await make("unnamed"),
    stranger: await make("stranger", host),
  };
}

async function open(options: Omit<ServiceOptions, "machine">): ReturnType<typeof openService> {
  return await openService(await newFolder(), {
    machine: new ListMachine(),
    timeoutMs: TIMEOUT_MS,
    ...options,
  });
}

// Making certificates needs openssl.
test.runIf(hasOpenssl)(
  "with TLS, only a node with a certificate of the authority takes part",
  async () => {
    const { authority, server, stranger } = await makeCertificates();
    const tls = { ...server, authority: Buffer.from(authority) };
    const [first, second, third] = await freeAddresses(3);
    await using founder = await open({ self: 1, members: { 1: first! }, tls });
    const joining = { self: 3, address: third, join: first, timeoutMs: 1000 };

    await using joined = await open({ self: 2, address: second, join: first, tls });

    expect(await joined.submit("over TLS")).toBe(1);
    for (const wrong of [undefined, { ...stranger, authority }])
      await expect(open({ ...joining, tls: wrong })).rejects.toThrow("joining timed out");
    expect(founder.status().members.map(({ id }) => id)).toEqual([1, 2]);
  },
);

test.runIf(hasOpenssl)(
  "the status names a certificate that the authority has not signed",
  async () => {
    const { authority, server, stranger } = await makeCertificates();
    const [first, second] = await freeAddresses(2);
    const members = { 1: first!, 2: second! };
    await using right = await open({ self: 1, members, tls: { ...server, authority } });
    await using wrong = await open({ self: 2, members, tls: { ...stranger, authority } });

    await expect
      .poll(() => right.status().members[1]!.problem, { timeout: TIMEOUT_MS })
      .toMatch(/NET_TLS.*self.signed/su);
    expect(wrong.leader).toBeUndefined();
  },
);

test("the port refuses web pages and malformed requests, and the node goes on", async () => {
  const [address] = await freeAddresses(1);
  await using service = await open({ self: 1, members: { 1: address! } });
  const post = (body: string | Uint8Array, headers = {}): Promise<Response> =>
    fetch(`http://${address}/kvs-raft/1`, { method: "POST", body, headers });

  expect((await post("x", { origin: "https://example.com" })).status).toBe(403);
  expect((await post("x".repeat(2000))).status).toBe(413);
  for (const body of [
    "",
    "x",
    Uint8Array.of(6, 1, 120),
    Uint8Array.of(15, 1, 1, 1),
    Uint8Array.of(12, 127),
  ])
    expect(await (await post(body)).text()).toMatch(/CODEC_|BAD_ARGUMENT/u);
  expect(await service.submit(1)).toBe(1);
});

test("a port in use, and a folder of openReplica, are refused and leave the folder unlocked", async () => {
  const [address] = await freeAddresses(1);
  const path = await newFolder();
  const options = { self: 1, members: { 1: address! }, machine: new ListMachine() };
  const server = createServer().listen(Number(address!.split(":")[1]), "127.0.0.1");
  await expect(openService(path, options)).rejects.toMatchObject({ code: "NET_ADDRESS_IN_USE" });
  await server[Symbol.asyncDispose]();
  const machine = { apply() {}, snapshot: () => [], restore() {} };
  const replica = await openReplica(path, {
    self: 1,
    members: [1],
    machine,
    network: new InProcessHub(),
  });
  await expect.poll(() => replica.node.role, { timeout: TIMEOUT_MS }).toBe("leader");
  await replica.close();

  await expect(openService(path, options)).rejects.toThrow("openReplica created the folder");
});

test.runIf(hasOpenssl)("a node refuses its own certificate if its peers would", async () => {
  const { authority, serverOnly, unnamed } = await makeCertificates();
  const options = { self: 1, members: { 1: "127.0.0.1:7101" } };

  await expect(open({ ...options, tls: { ...unnamed, authority } })).rejects.toThrow(
    "must name 127.0.0.1 in its subjectAltName",
  );
  await expect(open({ ...options, tls: { ...serverOnly, authority } })).rejects.toThrow(
    "both serverAuth and clientAuth",
  );
});

test("a node without TLS listens beyond loopback only if it is told to be insecure", async () => {
  const [address] = await freeAddresses(1);
  const options = {
    self: 1,
    members: { 1: address! },
    listen: address!.replace("127.0.0.1", "0.0.0.0"),
  };

  await expect(open(options)).rejects.toThrow('must have the option "tls"');

  await using service = await open({ ...options, insecure: true });
  expect(await service.submit("a")).toBe(1);
});
