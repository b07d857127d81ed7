import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { fileKeyProvider, keyProvider } from "../../src/index.ts";
import { newMasterKeyLine } from "../../src/keys/master-key-provider.ts";
import { IS_WINDOWS } from "../../src/disk/windows-files.ts";
import { tempFolder } from "../temp-folder.ts";

const DATA_KEY = Uint8Array.from({ length: 32 }, (_, at) => at);
/** Node.js may take long to start on a busy machine. */
const PATIENCE = { timeoutMs: 120_000 };
const PRINT_FILE = "process.stdout.write(fs.readFileSync(process.argv[1] ?? 0))";

const node = (script: string, ...words: string[]): string[] => [
  process.execPath,
  "-e",
  script,
  ...words,
];

test("a command's keys are those of a key file, and no shell sees its arguments", async () => {
  const path = join(await tempFolder(), "$HOME; %PATH% &.keys");
  await writeFile(path, newMasterKeyLine("old"), { mode: 0o600 });
  const provider = keyProvider({ type: "command", command: node(PRINT_FILE, path), ...PATIENCE });

  const old = await provider.wrap(DATA_KEY);
  await writeFile(path, `\n${newMasterKeyLine("new")}`, { flag: "a" });

  expect((await provider.wrap(DATA_KEY)).masterKeyName).toBe("new");
  expect(await fileKeyProvider(path).unwrap(old)).toEqual(DATA_KEY);
});

test.each([
  [
    node("console.log('hidden'); console.error('hidden'); process.exitCode = 3"),
    "failed with exit code 3",
  ],
  [
    node("process.kill(process.pid) // hidden"),
    IS_WINDOWS ? "exit code 1" : "failed with signal SIGTERM",
  ],
  [node("console.log('hidden')"), "is invalid at line 1: expected a name and a 32-byte key"],
  [node("setInterval(() => console.log('hidden'.repeat(9999)))"), "printed more than 64 KiB"],
  [node(PRINT_FILE), "contains no master key"],
  [[`${import.meta.dirname}/absent`, "hidden"], "cannot be started (ENOENT)"],
  [
    [`${import.meta.filename}/below`, "hidden"],
    `cannot be started (${IS_WINDOWS ? "ENOENT" : "ENOTDIR"})`,
  ],
])("%j fails without showing arguments or output", async (command, words) => {
  const wrapped = keyProvider({ type: "command", command, ...PATIENCE }).wrap(DATA_KEY);

  await expect(wrapped).rejects.toMatchObject({ code: "KEY_UNAVAILABLE", retryable: true });
  await expect(wrapped).rejects.toThrow(words);
  expect(inspect(await wrapped.catch((error: unknown) => error))).not.toContain("hidden");
});

test("a command that does not end is given up", async () => {
  const provider = keyProvider({
    type: "command",
    command: node("setTimeout(() => {}, 600_000)"),
    timeoutMs: 20,
  });

  await expect(provider.wrap(DATA_KEY)).rejects.toThrow("did not finish within 20 ms");
});

test("an agent that a command leaves behind is not waited for", async () => {
  const pidFile = join(await tempFolder(), "pid");
  const script = `const words = ["-e", "setTimeout(() => {}, 600_000)"];
    const agent = child_process.spawn(process.execPath, words, { stdio: "inherit", detached: true });
    agent.unref();
    fs.writeFileSync(process.argv[1], String(agent.pid));
    console.log(process.argv[2]);`;
  const command = node(script, pidFile, newMasterKeyLine("main"));
  onTestFinished(async () => void process.kill(Number(await readFile(pidFile, "utf8"))));

  const wrapped = await keyProvider({ type: "command", command, ...PATIENCE }).wrap(DATA_KEY);

  expect(wrapped.masterKeyName).toBe("main");
});
