import { fork } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ServerProcess } from "@kvs/server-app/testing";
import { expect, onTestFinished, test } from "vitest";
import { type ConnectedDatabase, connect, open, transactionAcross } from "../src/index.ts";

const TRANSFERRER = join(import.meta.dirname, "programs", "transferrer.ts");
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

async function temporaryFolder(): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), "kvs-across-"));
  onTestFinished(() => rm(root, { recursive: true }));
  return root;
}

async function start(dataDir: string, ...flags: string[]): Promise<ServerProcess> {
  const server = await ServerProcess.start({ dataDir, flags });
  onTestFinished(async () => void (await server.stop()));
  return server;
}

async function connectTo(url: string): Promise<ConnectedDatabase> {
  const database = await connect(url, PATIENCE);
  onTestFinished(() => database.close());
  return database;
}

async function killAmidCommits(urls: readonly string[]): Promise<void> {
  const child = fork(TRANSFERRER, urls, { execArgv: [] });
  const exited = once(child, "exit");
  const [said] = await Promise.race([once(child, "message"), exited]);
  child.kill("SIGKILL");
  await exited;
  expect(said).toBe("stopped");
}

test("a server asks its configured peer what became of the transactions of a killed client", async () => {
  const root = await temporaryFolder();
  const home = await start(join(root, "home"));
  const urlOf = (user: string): string => home.url.replace("//", `//${user}:password-of-${user}@`);
  await (
    await connectTo(home.url)
  )
    .users()
    .create("root", { password: "password-of-root", roles: ["admin"] });
  const from = await connectTo(urlOf("root"));
  await from.users().setRole("peer", [{ access: "write", operations: ["prepare"] }]);
  await from.users().create("peer", { password: "password-of-peer", roles: ["peer"] });
  await from.users().create("app", { password: "password-of-app", roles: ["write@default"] });
  await writeFile(join(root, "peers"), `# the home\n${urlOf("peer")}\n`);
  const other = await start(join(root, "other"), "--across-peers-file", join(root, "peers"));
  const to = await connectTo(other.url);

  await killAmidCommits([urlOf("app"), other.url]);

  await expect
    .poll(() => other.log.map(({ message }) => message))
    .toEqual(
      expect.arrayContaining([
        "a transaction across stores was committed, as decided by its home store",
        "a transaction across stores was rolled back, as decided by its home store",
      ]),
    );
  const read = (key: string): Promise<unknown> => Promise.all([from.kv.get(key), to.kv.get(key)]);
  expect(await read("applyDecision")).toEqual([-1, 1]);
  expect(await read("commit")).toEqual([undefined, undefined]);
  expect(await to.inDoubt()).toEqual([]);
});

test("a folder keeps its timeline under another spelling of its path, and a copy of the folder gets its own", async () => {
  const root = await temporaryFolder();
  const put = async (...paths: string[]): Promise<string[]> => {
    const databases = await Promise.all(paths.map((path) => open(path)));
    await transactionAcross(databases, (all) => Promise.all(all.map((tx) => tx.put("n", 1))));
    await Promise.all(databases.map((database) => database.close()));
    return Promise.all(paths.map((path) => readFile(join(path, "timeline"), "utf8")));
  };
  const [first] = await put(join(root, "a"));
  await cp(join(root, "a"), join(root, "b"), { recursive: true });

  const [again, copy] = await put(`${root}/b/../a`, join(root, "b"));

  expect(again).toBe(first);
  expect(copy!.slice(0, 32)).not.toBe(first!.slice(0, 32));
});
