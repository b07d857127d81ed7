import { createInterface } from "node:readline";
import * as promises from "node:readline/promises";
import { Writable } from "node:stream";
import { CommandFailure } from "./invocation.ts";

/**
 * Asks on the terminal. The question goes to standard error, so that the output can be redirected.
 *
 * @param otherWay How a script gives the answer.
 * @param isSecret Whether what is typed stays invisible.
 * @throws {CommandFailure} without a terminal: the input may be the data of a command.
 */
export async function askPerson(
  question: string,
  otherWay: string,
  isSecret: boolean,
): Promise<string> {
  if (!process.stdin.isTTY)
    throw new CommandFailure(`cannot prompt without a terminal; ${otherWay}`);
  const output = isSecret
    ? new Writable({ write: (_chunk, _encoding, done) => done() })
    : process.stderr;
  // The terminal stops its own echo here, before the question invites anybody to type.
  const lines = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 });
  if (isSecret) process.stderr.write(question);
  try {
    return await new Promise<string>((resolve, reject) => {
      lines.once("close", () => reject(new CommandFailure("canceled"))); // Ctrl-C or Ctrl-D
      lines.question(question, resolve);
    });
  } finally {
    lines.close();
    if (isSecret) process.stderr.write("\n");
  }
}

/** Asks for a new password, twice. @throws {CommandFailure} */
export async function askNewPassword(otherWay: string): Promise<string> {
  const password = await askPerson("New password: ", otherWay, true);
  if ((await askPerson("Confirm password: ", otherWay, true)) === password) return password;
  throw new CommandFailure("the passwords do not match; nothing was changed");
}

/** Asks whether to delete `what`. A refusal sets the exit code 1. @throws {CommandFailure} if nobody can answer. */
export async function confirmDeletion(what: string): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    throw new CommandFailure(`this would delete ${what}; pass --yes to confirm`);
  }
  const terminal = promises.createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = await terminal.question(`delete ${what}? (y/N) `);
    if (/^y(?:es)?$/i.test(answer.trim())) return true;
  } finally {
    terminal.close();
  }
  process.stderr.write("kvsctl: nothing was deleted\n");
  process.exitCode = 1;
  return false;
}
