import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-login-"));
const kvsctl = new WarmKvsctl();

afterAll(async () => {
  await kvsctl.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function serve(name: string, ...flags: string[]) {
  const server = await ServerProcess.start({ dataDir: join(folder, name), flags });
  onTestFinished(async () => void (await server.stop()));
  const run = (words: string, variables: Record<string, string> = {}): Promise<Ending> =>
    kvsctl.run(words.split(" "), { cwd: folder, variables: { KVS_URL: server.url, ...variables } });
  return { server, run };
}

test("the command in a new server's log creates the administrator, who then logs in", async () => {
  const { server, run } = await serve("code", "--login", "required");
  const told = (): string | undefined =>
    /kvsctl (setup --code [\w-]+)/.exec(JSON.stringify(server.log))?.[1];
  await expect.poll(told).toBeDefined();
  const password = { KVS_PASSWORD: "caf\u00E9 horse" };

  const before = await run("get key");
  const created = await run(`${told()} --user root`, password);
  const asRoot = await run("--json whoami", { KVS_USER: "root", KVS_PASSWORD: "cafe\u0301 horse" });
  const wrong = await run("whoami --user root", { KVS_PASSWORD: "guess" });
  const unasked = await run("whoami --user root");

  expect(before.stderr).toMatch(/requires a login.*kvsctl setup.*\n.*--user NAME/);
  expect(created).toMatchObject({ exitCode: 0, stderr: "" });
  expect(JSON.parse(asRoot.stdout)).toMatchObject({ name: "root", roles: ["admin"] });
  expect(wrong).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("password is wrong") as string,
  });
  expect(unasked.stderr).toContain("KVS_PASSWORD");
  expect(JSON.stringify(server.log)).not.toMatch(/horse|guess/);
});

test("the first administrator comes from a file, and can log in as soon as the server is ready", async () => {
  const file = join(folder, "password");
  writeFileSync(file, "correct horse\n");
  const { server, run } = await serve(
    "file",
    "--first-admin",
    "root",
    "--first-admin-password-file",
    file,
  );

  const url = server.url.replace("//", "//root@");
  const asRoot = await run(`whoami --url ${url}`, {
    KVS_PASSWORD: "correct horse",
    KVS_API_KEY: "other",
  });
  const withKey = await run("whoami", { KVS_API_KEY: "kvs_0" });

  expect(asRoot.stdout).toMatch(/root.*user.*password.*admin/);
  expect(withKey.stderr).toContain("the API key is wrong");
  expect(JSON.stringify(server.log)).not.toContain("kvsctl setup");
});
