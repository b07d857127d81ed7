import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { loadConfig } from "@kvs/server-app";
import { ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-audit-"));
const AUDIT = join(folder, "audit");
const CLIENT = "evil\n9 \u001B[2J\u202E user=root";
const kvsctl = new WarmKvsctl();
const audit = (...words: string[]) => kvsctl.run(["audit", ...words], { cwd: folder });
const files = (): string[] => readdirSync(AUDIT).filter((name) => name.endsWith(".jsonl"));

async function shown(...flags: string[]): Promise<Record<string, unknown>[]> {
  const { stdout, stderr } = await audit("show", "audit", "--json", ...flags);
  expect(stderr).toBe("");
  return stdout
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

/** A server whose answers wait for their records, killed right after its last answer. */
beforeAll(async () => {
  writeFileSync(join(folder, "key"), `\uFEFF${"k".repeat(44)}\r\n`, { mode: 0o600 });
  const flags = ["--audit-dir", AUDIT, "--audit-rules", "all", "--audit-sync", "answer"];
  flags.push("--audit-key-file", join(folder, "key"), "--audit-file-size", "4KB");
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), flags });
  try {
    await using database = await connect(server.url, { name: CLIENT });
    for (let at = 0; at < 20; at++) await database.kv.put(`k${at}`, at);
    await database.transaction(async ({ atCommit }) => {
      atCommit.collection("noted").insert({ _id: "a" });
      atCommit.collection("noted").delete("a");
    });
    const orders = database.collection("orders");
    await orders.insert({ _id: "a" });
    await orders.insert({ _id: "a" }).catch(() => undefined);
  } finally {
    await server.stop("SIGKILL");
  }
});

afterAll(async () => {
  await kvsctl.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("the files are their owner's alone, and have every answered request", async () => {
  const modes = ["", ...files()].map((name) => statSync(join(AUDIT, name)).mode & 0o077);

  expect(modes.length).toBeGreaterThan(2);
  expect(new Set(modes)).toEqual(new Set([0]));
  expect(await shown("--action", "put")).toHaveLength(20);
  expect(await shown("--action", "start")).toMatchObject([{ rules: "all", sync: "answer" }]);
});

test("each write of atCommit has a record that names its transaction", async () => {
  const { transaction } = (await shown("--action", "commit"))[0]!;

  expect(transaction).toBeTypeOf("string");
  expect(await shown("--collection", "noted")).toMatchObject([
    { action: "insert", transaction },
    { action: "remove", transaction },
  ]);
});

test("show filters, and prints a user's text as one word of one line", async () => {
  const { stdout } = await audit("show", "audit", "--collection", "orders", "--failed");

  expect(stdout).toMatch(/^\d+ \S+Z write insert DUPLICATE_ID [ -~]*\n$/);
  expect(stdout).toContain(String.raw` client="evil\n9 \u001b[2J\u202e user=root" `);
  expect(await shown("--since", "1d", "--category", "write")).toHaveLength(25);
  expect(await shown("--until", "2001-01-01")).toEqual([]);
  expect(await audit("show", "audit", "--since", "2026-02-30")).toMatchObject({ exitCode: 2 });
});

test("show continues after a position, and from its position file", async () => {
  const all = await shown();
  const { seq, hash } = all.at(-3) as { seq: number; hash: string };
  const flags = ["--after", `${seq}:${hash}`, "--position-file", "position"];

  expect([await shown(...flags), await shown(...flags)]).toEqual([all.slice(-2), []]);
});

test("verify prints the head, finds a cut end with it, and names a changed line", async () => {
  const verify = (...flags: string[]) => audit("verify", "audit", "--key-file", "key", ...flags);
  const path = join(AUDIT, files().at(-1)!);
  const text = readFileSync(path, "utf8");

  const whole = await verify();
  const head = /^head: (\S+)$/m.exec(whole.stdout)![1]!;
  writeFileSync(path, text.slice(0, -9));
  const [torn, cut] = [await verify(), await verify("--head", head, "--json")];
  writeFileSync(path, text.replace("DUPLICATE_ID", "ok"));
  const changed = await verify();

  expect(whole).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^the hash chain is intact/) as string,
  });
  expect([torn.exitCode, cut.exitCode, changed.exitCode]).toEqual([0, 1, 1]);
  expect(torn.stdout).toContain("look like an incomplete write");
  expect(JSON.parse(cut.stdout)).toMatchObject({ ok: false, problem: { type: "cut" } });
  expect(changed.stdout).toContain(`changed: ${files().at(-1)}:${text.split("\n").length - 1}: `);
  expect((await audit("verify", "audit")).stderr).toContain("--key-file");
  expect((await audit("verify", "nowhere")).stderr).toContain("there is no audit log");
});

test("settings that would record nothing, or keep nothing, are refused", () => {
  const load = (flags: object) => () => loadConfig({ variables: {}, flags });
  const file = {
    path: "kvs.yaml",
    text: "audit:\n  dir: a\n  keep_for: 90d\n  rules: [login, write@shop]\n",
  };

  expect(load({ auditRules: "write" })).toThrow(/cannot be used without audit\.dir/);
  expect(load({ auditDir: "a", auditRules: "writes" })).toThrow(/invalid audit rule "writes"/);
  expect(load({ auditDir: "a", auditKeepFor: "90" })).toThrow(/such as 90d/);
  expect(loadConfig({ file, variables: {}, flags: {} })).toMatchObject({
    auditRules: "login,write@shop",
    auditKeepFor: 90 * 86_400_000,
  });
});
