import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** @throws {Error} with the program's own message, if it fails. */
export async function run(program: string, ...words: string[]): Promise<void> {
  await promisify(execFile)(program, words);
}
