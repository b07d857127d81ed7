import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ServerProcess } from "../src/server-process.ts";

const PROGRAM = fileURLToPath(new URL("../src/unclosed-program.ts", import.meta.url));

let folder: string;
let server: ServerProcess;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-unclosed-"));
  server = await ServerProcess.start(join(folder, "server"));
});

afterAll(async () => {
  await server.stop();
  await rm(folder, { recursive: true });
});

test("programs that close nothing end, not before their last answer, and the next finds what was answered", async () => {
  expect(await run("write")).toBe("write: done\n");
  expect(await run("read")).toBe("read: done\n");
});

/** @returns What the program printed before it ended by itself. @throws If its exit code is not 0. */
async function run(step: string): Promise<string> {
  const parameters = [PROGRAM, step, folder, server.url("default"), String(server.pid)];
  const { stdout } = await promisify(execFile)(process.execPath, parameters);
  return stdout;
}
