import { execFile } from "node:child_process";
import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/**
 * The files of the console, by name. Those whose names end in `.gz` are compressed.
 *
 * A published package has them in a folder beside this code. In a checkout of the sources, each call builds them, which takes
 * about a second.
 */
export async function readConsoleFiles(): Promise<ReadonlyMap<string, Uint8Array>> {
  const here = fileURLToPath(import.meta.url);
  if (!here.endsWith(".ts")) return readFolder(join(here, "../console"));
  const folder = await mkdtemp(join(tmpdir(), "kvs-console-"));
  try {
    // In this process, the bundler would keep its threads and its memory.
    const script = join(here, "../../build.mjs");
    await promisify(execFile)(process.execPath, [script, join(folder, "built")]);
    return await readFolder(join(folder, "built"));
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function readFolder(folder: string): Promise<Map<string, Uint8Array>> {
  const files = new Map<string, Uint8Array>();
  for (const name of await readdir(folder)) files.set(name, await readFile(join(folder, name)));
  return files;
}
