import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

type Variables = Readonly<Record<string, string>>;

const folder = mkdtempSync(join(tmpdir(), "kvsctl-accounts-"));
let server: ServerProcess;
let kvsctl: WarmKvsctl;
/** An API key, which spares each command the hash of a password. */
let admin: Variables;

/** What a command prints, or its exit code and message. */
async function as(variables: Variables, line: string, ...more: string[]): Promise<string> {
  const options = { cwd: folder, variables: { KVS_URL: server.url, ...variables } };
  const { exitCode, stdout, stderr } = await kvsctl.run([...line.split(" "), ...more], options);
  return exitCode === 0 ? stdout.trim() : `${exitCode} ${stderr}`;
}

beforeAll(async () => {
  kvsctl = new WarmKvsctl();
  server = await ServerProcess.start({ dataDir: join(folder, "data") });
  await as({ KVS_NEW_PASSWORD: "first" }, "user create root --role admin");
  const root = { KVS_USER: "root", KVS_PASSWORD: "first" };
  admin = { KVS_API_KEY: await as(root, "api-key create admin --role admin") };
});

afterAll(async () => {
  await Promise.all([server.stop(), kvsctl.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

test("a key with an own role does what its grants say, until it is revoked", async () => {
  await as(
    admin,
    'role set ingest write@default/events:insert read@*/prices:find ruled@app/tasks read@*/"a:count"',
  );
  const made = await as(admin, "api-key create ci --role ingest --expires 2h --json");
  const ci = { KVS_API_KEY: (JSON.parse(made) as { key: string }).key };

  expect(await as(ci, 'insert events {"_id":"a"}')).not.toMatch(/^1 /);
  expect(await as(ci, "find prices --json")).toBe("");
  expect(await as(ci, "find events")).toMatch(/^1 .*needs read access to collection "events"/);
  expect(await as(ci, "find a:count --json")).toBe("");
  expect(await as(admin, "role list")).toMatch(
    /ingest +│ write@default\/events:insert[^]*read@\*\/"a:count"/,
  );
  expect(await as(admin, "api-key list --json")).not.toContain(ci.KVS_API_KEY.slice(-64));
  expect(await as(admin, "role set bad select@shop")).toMatch(/^1 .*invalid grant/);
  expect(await as(admin, "api-key set ci --without-role ingest")).toBe("changed API key ci");
  expect(await as(admin, "role delete ingest")).toBe("removed role ingest");
  await as(admin, "api-key delete ci");
  expect(await as(ci, "whoami")).toMatch(/^1 /);
});

test("a user is made with a password from standard input, changes it, and is disabled and removed", async () => {
  const name = 'a "b"=c';
  const words = ["user", "create", name, "--password-stdin", "--role", "read"];
  await runKvsctl(words, {
    cwd: folder,
    variables: { KVS_URL: server.url, ...admin },
    input: "old\n",
  });
  const own = { KVS_USER: name, KVS_PASSWORD: "old", KVS_NEW_PASSWORD: "new" };

  expect(await as(own, "user set-password")).toBe(`changed user ${name}`);
  expect(await as({ ...own, KVS_PASSWORD: "new" }, "user list")).toMatch(/^1 .*needs admin access/);
  await as(admin, "user grant", name, "write@shop", "monitor");
  await as(admin, "user revoke", name, "read");
  await as(admin, "user set-limits --limit connections=2 --limit bytesPerSecond=9", name);
  await as(admin, "user set-limits --limit bytesPerSecond=default", name);
  await as(admin, "user disable", name);
  expect(JSON.parse((await as(admin, "user list --json")).split("\n")[0]!)).toMatchObject({
    name,
    roles: ["write@shop", "monitor"],
    limits: { connections: 2 },
    isDisabled: true,
  });
  expect(await as(admin, "user create bob")).toMatch(/^1 .*KVS_NEW_PASSWORD/);
  expect(JSON.parse(await as(admin, "user delete --json", name))).toEqual({
    name,
    outcome: "removed",
  });
});

test("a restore of a collection is refused for want of rights before it reads the backup", async () => {
  mkdirSync(join(folder, "unreadable/timelines"), { recursive: true });
  writeFileSync(join(folder, "unreadable/timelines/000001"), "");
  const writer = { KVS_API_KEY: await as(admin, "api-key create night --role write@default") };

  const ending = await as(writer, "backup restore --from unreadable --collection orders");

  expect(ending).toMatch(/^1 .*needs admin access/);
});
