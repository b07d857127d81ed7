import { execFile } from "node:child_process";
import { copyFile, mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

const SERVER = `console.log("sound text"); process.nextTick(() => process.emit("message", { type: "stop" }));`;

test("damaged bytecode is replaced, and never run", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-bytecode-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await copyFile(join(import.meta.dirname, "../load-server.cjs"), join(folder, "worker.cjs"));
  const loader = "cached-script.cjs";
  await copyFile(join(import.meta.dirname, "../programs", loader), join(folder, loader));
  await writeFile(join(folder, "server.js"), SERVER);
  const start = async (): Promise<string> =>
    (await promisify(execFile)(process.execPath, ["worker.cjs"], { cwd: folder, env: {} })).stdout;
  await start();
  const saved = join(folder, "bytecode");
  const cache = join(saved, (await readdir(saved))[0]!);
  const bytes = await readFile(cache);
  bytes.write("wrong", bytes.indexOf("sound text"));
  await writeFile(cache, bytes);

  const printed = await start();

  expect(printed).toBe("sound text\n");
  expect((await readFile(cache)).includes("sound text")).toBe(true);
});
