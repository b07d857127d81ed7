/** Shows the shell's results. Nothing that it writes to a terminal holds a raw control character of the data. */
import { Console } from "node:console";
import { Writable } from "node:stream";
import { inspect } from "node:util";
import { type ExtendedJson, UnfitValue } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { explain } from "../explain.ts";
import { CommandFailure } from "../invocation.ts";
import { type Output, harmless } from "../output.ts";
import { withoutRewriting } from "./pending.ts";

const PAGE_RESULTS = 20;

/** A cursor of which a page was shown, and the result that showed that there are more. */
interface Rest {
  readonly iterator: AsyncIterator<unknown>;
  readonly next: unknown;
}

export class Printer {
  readonly #output: Output;
  readonly #form: ExtendedJson | undefined;
  readonly #hasPages: boolean;
  #rest: Rest | undefined;

  /** @param hasPages Whether somebody can ask for the rest of a cursor. */
  constructor(output: Output, form: ExtendedJson | undefined, hasPages: boolean) {
    this.#output = output;
    this.#form = form;
    this.#hasPages = hasPages;
  }

  /** Shows a value, or the results of a cursor. A feed of changes has no end to page towards. */
  async show(value: unknown, signal: AbortSignal): Promise<void> {
    if (!isAsyncIterable(value)) return value === undefined ? undefined : this.#print(value);
    await this.close();
    const pageResults = this.#hasPages && !("token" in value) ? PAGE_RESULTS : Infinity;
    const count = await this.#page(value[Symbol.asyncIterator](), pageResults, signal);
    if (count === 0 && this.#hasPages) await this.#output.line("(no results)");
  }

  /** Shows the next page of the last cursor. */
  async more(signal: AbortSignal): Promise<void> {
    const rest = this.#rest;
    if (rest === undefined) throw new CommandFailure("there are no more results to show");
    this.#rest = undefined;
    await this.#print(rest.next);
    await this.#page(rest.iterator, PAGE_RESULTS - 1, signal);
  }

  /** Releases the cursor that waits for `it`. */
  async close(): Promise<void> {
    const rest = this.#rest;
    this.#rest = undefined;
    await rest?.iterator.return?.();
  }

  async #page(iterator: AsyncIterator<unknown>, size: number, signal: AbortSignal) {
    for (let count = 0; ; count++) {
      const step = await iterator.next();
      if (step.done === true) return count;
      if (signal.aborted) return void (await iterator.return?.());
      if (count === size) {
        this.#rest = { iterator, next: step.value };
        await this.#output.line('(type "it" for more)');
        return count;
      }
      await this.#print(step.value);
    }
  }

  /** As the other commands print: JSON for programs, where a text alone needs no quotes. */
  async #print(value: unknown): Promise<void> {
    const output = this.#output;
    const isJson = output.isJson || this.#form !== undefined;
    if (!isJson && !output.isTerminal && typeof value === "string") return output.line(value);
    if (isJson || !output.isTerminal) return output.value(value, this.#form);
    const options = { depth: null, breakLength: process.stdout.columns || 80 };
    const plain = inspect(value, options);
    // Colors are control sequences, too, so only a text that has none of its own can have them.
    const hasColors = process.stdout.hasColors() && harmless(plain) === plain;
    if (hasColors) process.stdout.write(`${inspect(value, { ...options, colors: true })}\n`);
    else await output.line(plain);
  }
}

/** The `console` of the shell's code, which may be given stored text. */
export function harmlessConsole(): Console {
  const through = (stream: NodeJS.WriteStream): Writable =>
    new Writable({
      decodeStrings: false,
      write(text: string, _encoding, done) {
        stream.write(stream.isTTY ? harmless(text) : text);
        done();
      },
    });
  const streams = { stdout: through(process.stdout), stderr: through(process.stderr) };
  return new Console({ ...streams, inspectOptions: { depth: null } });
}

/** What is thrown by the user's own code is no bug of kvsctl. */
export function describeError(error: unknown): string {
  if (isKvsError(error) || error instanceof CommandFailure || error instanceof UnfitValue)
    return harmless(explain(error));
  return harmless(
    error instanceof Error ? withoutRewriting(String(error)) : `uncaught ${inspect(error)}`,
  );
}

function isAsyncIterable(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === "object" && value !== null && Symbol.asyncIterator in value;
}
