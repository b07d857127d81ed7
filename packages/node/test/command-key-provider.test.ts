import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { fileKeyProvider, keyProvider, newMasterKeyLine } from "../src/index.ts";
import { tempFolder } from "./temp-folder.ts";

const DATA_KEY = Uint8Array.from({ length: 32 }, (_, at) => at);

test("a command's keys are those of a key file, and no shell sees its arguments", async () => {
  const path = join(await tempFolder(), "$HOME; *.keys");
  await writeFile(path, newMasterKeyLine("old"), { mode: 0o600 });
  const provider = keyProvider({ type: "command", command: ["cat", path] });

  const old = await provider.wrap(DATA_KEY);
  await writeFile(path, `\n${newMasterKeyLine("new")}`, { flag: "a" });

  expect((await provider.wrap(DATA_KEY)).masterKeyName).toBe("new");
  expect(await fileKeyProvider(path).unwrap(old)).toEqual(DATA_KEY);
});

test.each([
  [["sh", "-c", "echo hidden; echo hidden >&2; exit 3"], "sh ended with exit code 3"],
  [["sh", "-c", "kill -TERM $$ # hidden"], "sh ended by SIGTERM"],
  [["echo", "hidden"], "has a line 1 that is not a name and a key"],
  [["yes", "hidden"], "prints more than 64 KiB"],
  [["cat"], "holds no master key"],
  [[`${import.meta.dirname}/absent`, "hidden"], "cannot be started (ENOENT)"],
  [[`${import.meta.filename}/below`, "hidden"], "cannot be started (ENOTDIR)"],
])("%j fails without showing arguments or output", async (command, words) => {
  const wrapped = keyProvider({ type: "command", command }).wrap(DATA_KEY);

  await expect(wrapped).rejects.toMatchObject({ code: "KEY_UNAVAILABLE", retryable: true });
  await expect(wrapped).rejects.toThrow(words);
  expect(inspect(await wrapped.catch((error: unknown) => error))).not.toContain("hidden");
});

test("a command that does not end is given up", async () => {
  const provider = keyProvider({ type: "command", command: ["sleep", "600"], timeoutMs: 20 });

  await expect(provider.wrap(DATA_KEY)).rejects.toThrow("has not ended within 20 ms");
});

test("an agent that a command leaves behind is not waited for", async () => {
  const pidFile = join(await tempFolder(), "pid");
  const script = 'sleep 600 & echo $! > "$0"; echo "$1"';
  const command = ["sh", "-c", script, pidFile, newMasterKeyLine("main")];
  onTestFinished(async () => void process.kill(Number(await readFile(pidFile, "utf8"))));

  const wrapped = await keyProvider({ type: "command", command }).wrap(DATA_KEY);

  expect(wrapped.masterKeyName).toBe("main");
});
