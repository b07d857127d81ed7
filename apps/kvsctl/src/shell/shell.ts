/** `kvsctl shell`: runs JavaScript with `db`, from a prompt, from `--eval`, from files or from standard input. */
import type { ConnectedDatabase } from "@kvs/client";
import { KvsError, isKvsError } from "@kvs/env";
import { CommandFailure, EXIT_INTERRUPTED, type Invocation } from "../invocation.ts";
import { readText } from "../json-arguments.ts";
import type { JsonFlags, Output } from "../output.ts";
import { Evaluator, isIncomplete, lineOf } from "./evaluator.ts";
import { HELP, installGlobals, TOPICS } from "./globals.ts";
import { pending } from "./pending.ts";
import { Printer, describeError } from "./printer.ts";
import { ShellConnection } from "./shell-connection.ts";

/** A line that is a command of the shell, and no JavaScript. */
const COMMAND = /^\s*(?:(use|show)(?:\s+([^\s(=.;][^\s;]*))?|(help|it|exit|quit))\s*;?\s*$/;
const SYNONYMS: ReadonlyMap<string | undefined, string> = new Map([
  ["dbs", "databases"],
  ["tables", "collections"],
]);

export interface ShellFlags extends JsonFlags {
  readonly eval?: readonly string[];
  /** Whether a folder is opened for writing. */
  readonly write?: boolean;
}

/** Some code, and whether the value of its last statement is shown. */
interface Input {
  readonly code: string;
  readonly file?: string;
  readonly showsValue: boolean;
}

type Ending = "done" | "failed" | "interrupted" | "exit";

/** Exit code 1 after an error that the code does not catch, 130 after Ctrl-C, or the one that the code gives to `exit`. */
export async function runShell(
  invocation: Invocation,
  files: readonly string[],
  flags: ShellFlags,
): Promise<void> {
  const inputs = await inputsOf(files, flags);
  const connection = await ShellConnection.open(invocation, flags.write === true);
  const isInteractive = inputs.length === 0;
  const printer = new Printer(invocation.output, flags.extendedJson, isInteractive);
  const shell = new Shell(invocation.output, connection, printer, isInteractive);
  let ending: Ending = isInteractive ? "exit" : "done";
  try {
    if (isInteractive) await (await import("./prompt.ts")).prompt(shell);
    for (const input of inputs) if (ending === "done") ending = await shell.run(input);
  } finally {
    await shell.close();
  }
  if (ending === "failed") process.exitCode = 1;
  if (ending === "interrupted") process.exitCode = EXIT_INTERRUPTED;
  if (ending !== "exit" && ending !== "interrupted") return;
  await invocation.output.flush();
  process.exit(); // timers of the user's code would keep the process
}

/** `--eval` comes first, so that it can set variables for the files. */
async function inputsOf(files: readonly string[], flags: ShellFlags): Promise<Input[]> {
  const given = (flags.eval ?? []).map((code) => ({ code, showsValue: files.length === 0 }));
  const isPiped = given.length + files.length === 0 && !process.stdin.isTTY;
  const inputs: Input[] = given;
  for (const file of isPiped ? ["-"] : files) {
    const code = (await readText(file)).replace(/^#!/, "//");
    inputs.push({ code, file: file === "-" ? "standard input" : file, showsValue: file === "-" });
  }
  return inputs;
}

/** Thrown by `exit`, so that the statements behind it do not run. */
class ExitRequest extends Error {}

export class Shell {
  readonly connection: ShellConnection;
  readonly evaluator: Evaluator = new Evaluator();
  readonly #output: Output;
  readonly #printer: Printer;
  readonly #isInteractive: boolean;
  readonly #removeGlobals: () => void;
  #isExiting = false;
  #wasInterrupted = false;
  /** Ends the input that is running, from outside its code. */
  #end: ((ending: Ending) => void) | undefined;

  constructor(
    output: Output,
    connection: ShellConnection,
    printer: Printer,
    isInteractive: boolean,
  ) {
    this.connection = connection;
    this.#output = output;
    this.#printer = printer;
    this.#isInteractive = isInteractive;
    const use = (name: string): Promise<void> => pending(this.#use(name));
    const exit = (code?: number): never => this.#exit(code);
    this.#removeGlobals = installGlobals({ db: connection.database, use, exit, quit: exit });
    process.on("unhandledRejection", this.#reportLate);
    if (!isInteractive) process.on("uncaughtException", this.#reportLate); // the REPL reports its own
  }

  /** Runs an input, and reports its error. SIGINT ends it, and stops its work in the database. */
  async run(input: Input): Promise<Ending> {
    const stop = new AbortController();
    const { promise: ended, resolve } = Promise.withResolvers<Ending>();
    this.#end = resolve;
    const interrupt = (): void => resolve("interrupted");
    process.on("SIGINT", interrupt);
    try {
      const running = this.connection.run(stop.signal, () => this.#runParts(input, stop.signal));
      const ending = await Promise.race([running, ended]);
      if (ending !== "interrupted") return this.#isExiting ? "exit" : ending;
    } finally {
      process.off("SIGINT", interrupt);
    }
    this.#wasInterrupted = true;
    stop.abort(
      new KvsError("OPERATION_KILLED", "the operation was canceled with Ctrl-C", {
        outcome: "none",
      }),
    );
    await this.#kill();
    return "interrupted";
  }

  /** For an error in a callback, or in a promise that nobody awaits. A write that fails so must not pass for done. */
  readonly #reportLate = (error: unknown): void => {
    if (error instanceof ExitRequest) return;
    if (this.#wasInterrupted && isKvsError(error, "OPERATION_KILLED")) return;
    process.stderr.write(`kvsctl: unhandled error: ${describeError(error)}\n`);
    if (!this.#isInteractive) process.exitCode = 1;
  };

  /** Waits for the requests that are under way. */
  async close(): Promise<void> {
    try {
      await this.#printer.close();
      await this.connection.close();
      await new Promise(setImmediate); // rejections are reported at the end of a turn
    } finally {
      process
        .off("unhandledRejection", this.#reportLate)
        .off("uncaughtException", this.#reportLate);
      this.#removeGlobals();
      this.evaluator.close();
    }
  }

  /** A server that does not answer must not keep the prompt away, so another SIGINT ends the wait. */
  async #kill(): Promise<void> {
    const { promise: givenUp, resolve } = Promise.withResolvers<boolean>();
    const giveUp = (): void => resolve(false);
    process.on("SIGINT", giveUp);
    const note = this.connection.isWriting
      ? "; a write that was already committing will still complete"
      : "";
    const isKilled = await Promise.race([this.connection.kill(), givenUp]);
    process.off("SIGINT", giveUp);
    const doubt = isKilled ? note : ", but the operation may still be running on the server";
    process.stderr.write(`${this.#isInteractive ? "\n" : "kvsctl: "}stopped${doubt}\n`);
  }

  async #runParts({ code, file, showsValue }: Input, signal: AbortSignal): Promise<Ending> {
    let line: number | undefined;
    try {
      for (const part of partsOf(code)) {
        signal.throwIfAborted();
        const command = COMMAND.exec(part);
        if (command !== null) {
          await this.#command(command, signal);
          continue;
        }
        const outcome = await this.evaluator.evaluate(part);
        if (outcome.type === "thrown") {
          ({ line } = outcome);
          throw outcome.value;
        }
        const value: unknown = await outcome.value;
        if (showsValue && !signal.aborted) await this.#printer.show(value, signal);
      }
      return "done";
    } catch (error) {
      if (signal.aborted || isBreak(error)) return "interrupted";
      if (error instanceof ExitRequest) return "exit";
      this.#report(error, file, line ?? lineOf(error));
      return "failed";
    }
  }

  #report(error: unknown, file: string | undefined, line: number | undefined): void {
    const place = [file, line].filter((part) => part !== undefined).join(":");
    const prefix = this.#isInteractive ? "" : `kvsctl: ${file === undefined ? "" : `${place}: `}`;
    process.stderr.write(`${prefix}${describeError(error)}\n`);
  }

  async #command([, verb, argument, word]: RegExpExecArray, signal: AbortSignal): Promise<void> {
    const name = verb ?? word;
    if (name === "help") return this.#output.line(HELP);
    if (name === "it") return this.#printer.more(signal);
    if (name === "show") return this.#show(SYNONYMS.get(argument) ?? argument, signal);
    if (name !== "use") return this.#exit(undefined);
    if (argument === undefined) throw new CommandFailure("missing database name; type: use NAME");
    return this.#use(argument.replace(/^(["'])(.*)\1$/, "$2"));
  }

  async #show(topic: string | undefined, signal: AbortSignal): Promise<void> {
    if (topic === undefined || !TOPICS.includes(topic))
      throw new CommandFailure(`"show" must be followed by one of ${TOPICS.join(", ")}`);
    const db = this.connection.database as ConnectedDatabase;
    if (topic === "databases") return this.#list(await db.databases());
    if (topic === "collections")
      return this.#list((await db.collections()).map(({ name }) => name));
    if (!("operations" in db))
      throw new CommandFailure(`"show ${topic}" requires a connection to a server`);
    if (topic === "operations")
      return this.#printer.show((await db.operations().list()).operations, signal);
    return this.#printer.show(await db.users()[topic === "users" ? "list" : "roles"](), signal);
  }

  async #list(names: readonly string[]): Promise<void> {
    if (this.#output.isJson) return this.#output.value(names);
    for (const name of names) await this.#output.line(name);
    if (names.length === 0 && this.#isInteractive) await this.#output.line("(none)");
  }

  async #use(name: string): Promise<void> {
    await this.connection.use(name);
    Object.assign(globalThis, { db: this.connection.database });
  }

  #exit(code: number | undefined): never {
    if (code !== undefined) process.exitCode = code;
    this.#isExiting = true;
    this.#end?.("exit"); // a callback may have called it
    throw new ExitRequest("exit");
  }
}

/** Splits code at the lines that are commands, unless they lie within a statement. Empty lines keep the numbers of the others. */
function* partsOf(code: string): Generator<string> {
  let part = "";
  for (const [at, line] of code.split(/\r\n?|\n/).entries()) {
    if (!COMMAND.test(line) || isIncomplete(part)) {
      part += `${line}\n`;
      continue;
    }
    if (part.trim() !== "") yield part;
    yield line;
    part = "\n".repeat(at + 1);
  }
  if (part.trim() !== "") yield part;
}

function isBreak(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | undefined)?.code === "ERR_SCRIPT_EXECUTION_INTERRUPTED";
}
