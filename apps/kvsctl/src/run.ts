import { readFileSync } from "node:fs";
import { CommanderError } from "commander";
import { harmless } from "./output.ts";
import { createProgram } from "./program.ts";

const EXIT_FAILED = 1;
/** The command line is wrong. */
const EXIT_USAGE = 2;
const QUOTES_HINT =
  '(put a value that contains spaces, braces or quotes in single quotes: \'{"x":1,"y":2}\')\n';
const DASH_HINT = "(put -- before a key or value that starts with a dash: kvsctl get -- -key)\n";

/** Commands that write their output when they have done their work: to repeat them may do it twice. */
const CHANGING: ReadonlySet<string> = new Set(
  "put increment expire del insert replace update delete empty import restore add remove repair transfer commit rollback rotate rewrap create rename set grant revoke set-password".split(
    " ",
  ),
);

/** Runs the command that the command line asks for. */
export async function main(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE") process.exit(process.exitCode); // the reader has seen enough: `kvsctl scan | head`
      if (stream === process.stdout) {
        const what = `the output cannot be written (${error.code}) and is incomplete`;
        const advice = isChanging(process.argv)
          ? "the change itself was applied, so check before you retry"
          : "free up disk space or write the output elsewhere, then try again";
        process.stderr.write(`kvsctl: ${what}; ${advice}\n`);
      }
      process.exit(EXIT_FAILED);
    });
  }

  try {
    await createProgram(readVersion()).parseAsync(process.argv);
  } catch (error) {
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? 0 : EXIT_USAGE; // it has said what is wrong
      if (isPerhapsKey(error)) process.stderr.write(DASH_HINT);
      const isSplit =
        error.code === "commander.excessArguments" && !/Expected 0/.test(error.message);
      if (isSplit) process.stderr.write(QUOTES_HINT);
    } else {
      const { explain } = await import("./explain.ts");
      process.exitCode = EXIT_FAILED;
      process.stderr.write(`kvsctl: ${harmless(explain(error))}\n`);
    }
  }
}

/** Whether an option that does not exist may have been meant as a key or a value. */
function isPerhapsKey({ code, message }: CommanderError): boolean {
  const isOfKeys = ["get", "put", "increment", "ttl", "expire", "del"].some((command) =>
    process.argv.includes(command),
  );
  return code === "commander.unknownOption" && isOfKeys && !message.includes("Did you mean");
}

function readVersion(): string {
  const text = readFileSync(new URL("../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}

/** `backup create` and `encryption-key create` only produce output, so they are safe to retry. */
function isChanging(words: readonly string[]): boolean {
  const onlyPrints = /(?:^| )(?:backup|encryption-key) create(?: |$)/.test(words.join(" "));
  return !onlyPrints && words.some((word) => CHANGING.has(word));
}
