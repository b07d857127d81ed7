import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { superviseProcessTree } from "./process-tree.ts";

export interface CommandResult {
  readonly exitCode: number;
  /** Standard output and standard error without colours. The order between the two is undefined. */
  readonly output: string;
}

export interface CommandOptions {
  readonly cwd: string;
  /** Aborting ends the command and the processes that it has started. */
  readonly stop?: AbortSignal;
  /** Beside those of this process. */
  readonly variables?: Readonly<Record<string, string>>;
  /** Whether the command writes to the streams of this process, instead of into the result. */
  readonly showsOutput?: boolean;
}

/** A command that takes longer hangs. The longest one runs all tests of the deep run. */
const COMMAND_MAX_MS = 300 * 60_000;

/** What would make the same check print or decide differently on another machine. */
const DROPPED_VARIABLES = ["CI", "FORCE_COLOR", "NODE_OPTIONS"];

/** Runs a program found on PATH. A program that cannot start has exit code 127. */
export function runCommand(
  program: string,
  programArguments: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  const stream = options.showsOutput === true ? "inherit" : "pipe";
  const environment: NodeJS.ProcessEnv = { ...process.env, ...options.variables, NO_COLOR: "1" };
  for (const name of DROPPED_VARIABLES) delete environment[name];
  return new Promise((resolve) => {
    const script = findWindowsScript(program);
    const quoted = [script, ...programArguments].map((word) => `"${word}"`).join(" ");
    const [file, words] = script === undefined ? [program, programArguments] : [quoted, []];
    const child = spawn(file, words, {
      shell: script !== undefined,
      cwd: options.cwd,
      env: environment,
      stdio: ["ignore", stream, stream],
      timeout: COMMAND_MAX_MS,
      detached: options.stop !== undefined && process.platform !== "win32",
    });
    if (options.stop !== undefined) superviseProcessTree(child, options.stop);
    const chunks: Buffer[] = [];
    child.stdout?.on("data", (chunk: Buffer) => chunks.push(chunk));
    child.stderr?.on("data", (chunk: Buffer) => chunks.push(chunk));
    const finish = (exitCode: number, remark: string): void => {
      const output = stripVTControlCharacters(Buffer.concat(chunks).toString("utf8"));
      resolve({ exitCode, output: remark === "" ? output : `${output}\n${remark}\n` });
    };
    child.on("error", (error) => finish(127, `${program}: ${error.message}`));
    child.on("close", (code, signal) => {
      finish(code ?? 1, signal === null ? "" : `${program} was ended by ${signal}`);
    });
  });
}

/** On Windows a package's program is a script, which only cmd.exe can run. Returns its file, unless a real program comes first. */
function findWindowsScript(program: string): string | undefined {
  if (process.platform !== "win32") return undefined;
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const files = folders.flatMap((folder) =>
    [".exe", ".cmd"].map((end) => join(folder, program + end)),
  );
  const found = files.find((file) => existsSync(file));
  return found?.endsWith(".cmd") === true ? found : undefined;
}
