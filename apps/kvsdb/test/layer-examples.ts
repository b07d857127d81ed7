/** The examples in the READMEs of the layers that have an entry in `kvsdb`, as their reader runs them. */
import { execFile } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePorts } from "@kvs/server-app/testing";

const run = promisify(execFile);

/** What each example prints in its first run, and in its second. */
export const PRINTED: Readonly<Record<string, readonly [string, string]>> = {
  wal: ["100\n", "200\n"],
  pager: ["1\n", "2\n"],
  btree: ["1\n", "2\n"],
  txn: ["[ 'visits', 'home' ] 1\n", "[ 'visits', 'home' ] 2\n"],
  raft: ["5\n5\n5\n", "10\n10\n10\n"],
};
export const LAYERS = Object.keys(PRINTED);

/** Saves the example of a README in a folder, with free ports, and returns its file. */
export async function saveExample(readme: string, folder: string): Promise<string> {
  const [, example] = /^```ts\n(.*?)^```$/ms.exec(await readFile(readme, "utf8"))!;
  await mkdir(folder, { recursive: true });
  const ports = await freePorts(3);
  const program = example!.replaceAll(/:710(\d)/g, (_, id: string) => `:${ports[Number(id) - 1]}`);
  await writeFile(join(folder, "example.mts"), program);
  return join(folder, "example.mts");
}

/** Runs a program in its own folder, and returns all that each run has printed. */
export async function runTwice(file: string): Promise<string[]> {
  const runOnce = async (): Promise<string> => {
    const { stdout, stderr } = await run("node", ["--no-warnings", file], {
      cwd: join(file, ".."),
    });
    return stdout + stderr;
  };
  return [await runOnce(), await runOnce()];
}

/** The compiler's complaints about the files and the declarations that they import, without the types of Node.js. */
export async function checkExampleTypes(files: readonly string[], cwd: string): Promise<string> {
  const flags = [
    "--noEmit",
    "--strict",
    "--target",
    "es2022",
    "--module",
    "nodenext",
    "--types",
    "",
  ];
  return run("tsc", [...flags, ...files], { cwd }).then(
    ({ stdout }) => stdout,
    (error: Error & { stdout: string }) => error.message + error.stdout,
  );
}
