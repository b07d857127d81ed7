import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { connect } from "@kvs/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { MAIN } from "./real-kvsctl.ts";
import { RUNAWAY_FILTER, fillRunaway, untilOperations } from "./runaway-query.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const [SCRIPT, BASH, ZSH] = [findProgram("script"), findProgram("bash"), findProgram("zsh")];
const { folder, lines, write, url } = servedKvsctl();

/** Runs a command in a pseudo-terminal, which util-linux's `script` makes. */
function terminal(command: string) {
  const child = spawn(SCRIPT, ["-qec", `stty cols 300 rows 50; exec ${command}`, "/dev/null"], {
    cwd: folder,
    env: { PATH: process.env["PATH"], HOME: folder, TERM: "xterm", KVS_URL: url(), PS1: "ready> " },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const ended = once(child, "exit");
  let raw = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (raw += text));
  /** Types keys, and waits until what appears after them matches. */
  const type = async (keys: string, expected: RegExp): Promise<string> => {
    const from = raw.length;
    child.stdin.write(keys);
    const shown = (): string => stripVTControlCharacters(raw.slice(from)).replaceAll("\r", "");
    await vi.waitFor(() => expect(shown()).toMatch(expected), 60_000);
    return shown();
  };
  return { type, ended, raw: (): string => raw };
}

const COMPLETIONS: readonly (readonly [typed: string, completed: string])[] = [
  ["aggr\t", "aggregate"],
  ["index cr\t", "index create"],
  ["--url kvs://127.0.0.1:5000/a schema ch\t", "--url kvs://127.0.0.1:5000/a schema check"],
  ["update people --arr\tx", "update people --array-filters x"],
  ["export people --format c\t", "export people --format csv"],
  ["export people --format=c\t", "export people --format=csv"],
  ["completion z\t", "completion zsh"],
  ["import --name a people citi\t", "import --name a people cities of 2026.csv"],
  ["import citi\t", "import citi"],
  ["shell one.js citi\t", "shell one.js cities of 2026.csv"],
  ["count people --data-dir cit\t", "count people --data-dir city-data"],
];

test.each([
  ["bash", `${BASH} --norc`, "source completion.bash"],
  ["zsh", `${ZSH} -f`, "autoload -U compinit; compinit -u -D; source completion.zsh"],
])("%s completes commands, options, choices, files and folders", async (name, command, load) => {
  write(`completion.${name}`, `${(await lines("completion", name)).join("\n")}\n`);
  write("cities of 2026.csv", "");
  mkdirSync(join(folder, "city-data"), { recursive: true });
  const { type } = terminal(command);
  await type("", /ready> /);
  await type(`${load}; kvsctl() { echo "<$*>"; }; kvsctl loaded\r`, /<loaded>\n[^]*ready> /);

  for (const [typed, completed] of COMPLETIONS) {
    const shown = await type(`kvsctl ${typed}\r`, /<.*>\n[^]*ready> /);

    // Zsh puts = behind an option, and bash / behind a folder.
    const words = /<(.*?)\/?>\n/.exec(shown)![1]!.replace("filters=", "filters ");
    expect(words, typed).toBe(completed);
  }
});

test("the shell pages, completes, takes pastes, survives Ctrl-C, and keeps a history without secrets", async () => {
  await using db = await connect(url(), { timeoutMs: 240_000 });
  await db.collection("notes").insertMany(Array.from({ length: 25 }, (_, rank) => ({ rank })));
  await db.kv.put("title", "\u001B]0;stored\u0007");
  await fillRunaway(db, "runaway");
  const command = `${process.execPath} ${MAIN} shell --timeout 600000`;
  const { type, ended, raw } = terminal(command);
  const enter = (keys: string, result: string): Promise<string> =>
    type(keys, new RegExp(`${result}\\ndefault> $`));
  await type("", /default> $/);

  await enter("db.notes.find({ sort: { rank: 1 } })\r", String.raw`19 \}\n\(type "it" for more\)`);
  await enter("it\r", String.raw`rank: 24 \}`);
  await type("db.not\t", /es$/);
  await type(".count({ ra\t", /nk$/);
  await enter(": {\r$lt: 7 } })\r", "\n7");
  await enter("const n = await db.notes.count()\rn + 1\r", "\n26");
  await enter("\u001B[200~db.notes\r\t.find()\r\t.count()\r\u001B[201~", "\n25");
  await enter('print(await db.kv.get("title"))\r', String.raw`\\x1b\]0;stored\\x07`);
  await enter('throw new Error(await db.kv.get("title"))\r', String.raw`Error: \\x1b.*`);
  await enter('new RegExp(await db.kv.get("title"))\r', String.raw`/\\x1b.*`);
  expect(raw()).not.toContain("\u001B]0;");

  await type(`db.runaway.updateMany(${JSON.stringify(RUNAWAY_FILTER)}, {$set: {a: 1}})\r`, /\n/);
  await untilOperations(db, "runaway", 1);
  await enter("\u0003", "stopped; a write that was already committing will still complete");
  await untilOperations(db, "runaway", 0);
  await type('print("loop" + "ing"); for (;;);\r', /looping/);
  await enter("\u0003", "stopped");
  await enter('({ password:\r"hidden" }).password.length + n\r', "\n31");
  await type("\u0004", /$/);

  expect(await ended).toEqual([0, null]);
  const history = join(folder, ".kvsctl_history");
  expect(statSync(history).mode & 0o777).toBe(0o600);
  expect(readFileSync(history, "utf8")).not.toContain("hidden");
  const again = terminal(command);
  await again.type("", /default> $/);
  await again.type("\u001B[A", /for \(;;\);$/);
});
