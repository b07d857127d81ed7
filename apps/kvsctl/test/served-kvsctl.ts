import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Ending, ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect } from "vitest";
import { type RunOptions, runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

/** A server and a folder for the tests of one file, and commands against them. A backup goes to `live` in the folder; `more` are variables. */
export function servedKvsctl({ isBackedUp = false, more = {} } = {}) {
  const folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  let server: ServerProcess;
  let kvsctl: WarmKvsctl;

  beforeAll(async () => {
    kvsctl = new WarmKvsctl();
    const variables = { ...(isBackedUp && { KVS_BACKUP_TO: join(folder, "live") }), ...more };
    server = await ServerProcess.start({ dataDir: join(folder, "data"), variables });
  });

  afterAll(async () => {
    await Promise.all([server.stop(), kvsctl.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  const run = (...words: string[]): Promise<Ending> =>
    kvsctl.run(words, { cwd: folder, variables: { KVS_URL: server.url } });
  /** In a process of its own, for standard input and signals. */
  const spawned = (words: readonly string[], options: Partial<RunOptions> = {}): Promise<Ending> =>
    runKvsctl(words, { cwd: folder, variables: { KVS_URL: server.url }, ...options });
  /** A command that is expected to succeed: the lines it prints. */
  const lines = async (...words: string[]): Promise<string[]> => {
    const { exitCode, stdout, stderr } = await run(...words);
    expect({ exitCode, stderr }).toEqual({ exitCode: 0, stderr: "" });
    return stdout.split("\n").slice(0, -1);
  };
  const values = async (...words: string[]): Promise<unknown[]> =>
    (await lines(...words)).map((line) => JSON.parse(line) as unknown);
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return name;
  };
  return { folder, run, spawned, lines, values, write, url: (): string => server.url };
}
