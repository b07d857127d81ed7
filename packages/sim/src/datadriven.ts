import { KvsError } from "@kvs/env";

/**
 * Tests whose expectation is printed text: a file of directives, each answered by a handler.
 *
 *   # A comment. The blank line ends the directive.
 *   append term=3 to=(n1,n2) durable
 *   ----
 *   expected output
 *
 * A word is bare (`durable`), has a value (`term=3`) or a list (`to=(n1,n2)`).
 *
 * Source: the datadriven package of CockroachDB; the parser is our own.
 */
export class Directive {
  /** Where it stands, for messages: `election.txt:12`. */
  readonly position: string;
  /** The first word. */
  readonly command: string;
  /** The bare words after it, in order. */
  readonly words: readonly string[];
  /** What the file expects, without the last newline. */
  readonly expected: string;
  readonly #options: ReadonlyMap<string, readonly string[]>;

  constructor(position: string, parts: DirectiveParts) {
    this.position = position;
    this.command = parts.command;
    this.words = parts.words;
    this.expected = parts.expected;
    this.#options = parts.options;
  }

  /** The names of all `name=…` words, in order: to refuse those that a command does not know. */
  get optionNames(): readonly string[] {
    return [...this.#options.keys()];
  }

  /** Whether the bare word is there. */
  has(word: string): boolean {
    return this.words.includes(word);
  }

  /** The value of `name=value`, or `undefined` if there is no such word. */
  option(name: string): string | undefined {
    const values = this.#options.get(name);
    if (values === undefined) return undefined;
    if (values.length !== 1) throw this.error(`${name} takes one value`);
    return values[0];
  }

  /** The values of `name=(a,b)` or `name=a`; empty if there is no such word. */
  list(name: string): readonly string[] {
    return this.#options.get(name) ?? [];
  }

  /**
   * The value of `name=7`.
   *
   * @param fallback For a word that is absent; without it the word must be there.
   * @throws {KvsError} `SIM_DATADRIVEN_INVALID`
   */
  integer(name: string, fallback?: number): number {
    const text = this.option(name);
    if (text === undefined && fallback !== undefined) return fallback;
    const value = text === undefined || text === "" ? Number.NaN : Number(text);
    if (Number.isSafeInteger(value)) return value;
    throw this.error(`${name}=… is an integer, not ${JSON.stringify(text ?? "absent")}`);
  }

  /** An error that names this directive's file and line, for a handler to throw. */
  error(problem: string): KvsError<"SIM_DATADRIVEN_INVALID"> {
    return invalid(this.position, problem);
  }
}

export interface DirectiveParts {
  readonly command: string;
  readonly words: readonly string[];
  readonly options: ReadonlyMap<string, readonly string[]>;
  readonly expected: string;
}

export interface DataDrivenOptions {
  /** For messages. Default: `datadriven`. */
  readonly file?: string;
  /** Take what the handlers print as expected: nothing fails. Default: false. */
  readonly rewrite?: boolean;
}

export interface DataDrivenResult {
  /** The file as it should read: with `rewrite` the printed outputs, else the given text. */
  readonly text: string;
  /** One message a directive that printed something else, with file, line and both texts. */
  readonly failures: readonly string[];
}

/**
 * Runs each directive of a text, in order, and compares what the handler returns with what the
 * text expects. Trailing newlines do not count. Reading and writing the file is the caller's job.
 *
 * @throws {KvsError} `SIM_DATADRIVEN_INVALID` if the text cannot be parsed; nothing ran then.
 * @throws {KvsError} `SIM_DATADRIVEN_FAILED` if the handler throws; names the line, with `cause`.
 */
export function runDataDriven(
  text: string,
  handler: (directive: Directive) => string,
  options: DataDrivenOptions = {},
): DataDrivenResult {
  const sections = parseSections(text, options.file ?? "datadriven");
  const outputs = sections.map(({ directive }) => {
    try {
      return handler(directive);
    } catch (cause) {
      throw handlerFailure(directive, cause);
    }
  });
  return compare({ text, sections, outputs, rewrite: options.rewrite === true });
}

/** A directive and the lines of its output, as a half-open range. */
interface Section {
  readonly directive: Directive;
  readonly from: number;
  readonly to: number;
}

const SEPARATOR = "----";

function parseSections(text: string, file: string): Section[] {
  const lines = text.split("\n");
  const sections: Section[] = [];
  let at = 0;
  while (at < lines.length) {
    const line = lines[at]!;
    if (line.trim() === "" || line.startsWith("#")) {
      at++;
      continue;
    }
    const position = `${file}:${at + 1}`;
    if (lines[at + 1] !== SEPARATOR)
      throw invalid(position, `"${line}" has no ${SEPARATOR} below it`);
    const from = at + 2;
    const blank = lines.indexOf("", from);
    const to = blank === -1 ? lines.length : blank;
    const parts = { ...parseCommand(line, position), expected: lines.slice(from, to).join("\n") };
    sections.push({ directive: new Directive(position, parts), from, to });
    at = to;
  }
  return sections;
}

function parseCommand(
  line: string,
  position: string,
): Pick<DirectiveParts, "command" | "words" | "options"> {
  const words: string[] = [];
  const options = new Map<string, readonly string[]>();
  for (const word of splitWords(line, position)) {
    const equals = word.indexOf("=");
    if (equals <= 0) {
      words.push(word);
      continue;
    }
    const name = word.slice(0, equals);
    if (options.has(name)) throw invalid(position, `${name} is given twice`);
    options.set(name, parseValues(word.slice(equals + 1)));
  }
  const command = words.shift();
  if (command === undefined) throw invalid(position, "a directive begins with a bare word");
  return { command, words, options };
}

/** Splits at spaces outside of parentheses. */
function splitWords(line: string, position: string): string[] {
  const words: string[] = [];
  let word = "";
  let depth = 0;
  for (const char of line.trimEnd()) {
    if (char === "(") depth++;
    if (char === ")") depth--;
    if (depth < 0) break;
    if (char === " " && depth === 0) {
      if (word !== "") words.push(word);
      word = "";
    } else {
      word += char;
    }
  }
  if (depth !== 0) throw invalid(position, "parentheses do not match");
  return word === "" ? words : [...words, word];
}

function parseValues(text: string): string[] {
  if (!text.startsWith("(") || !text.endsWith(")")) return [text];
  const inner = text.slice(1, -1).trim();
  return inner === "" ? [] : inner.split(",").map((value) => value.trim());
}

function compare(run: {
  readonly text: string;
  readonly sections: readonly Section[];
  readonly outputs: readonly string[];
  readonly rewrite: boolean;
}): DataDrivenResult {
  const printed = run.outputs.map((output) => output.replace(/\n+$/, ""));
  if (run.rewrite) return { text: rewriteText(run.text, run.sections, printed), failures: [] };
  const failures = run.sections.flatMap(({ directive }, at) => {
    const expected = directive.expected.replace(/\n+$/, "");
    return printed[at] === expected ? [] : [describeFailure(directive, expected, printed[at]!)];
  });
  return { text: run.text, failures };
}

function rewriteText(
  text: string,
  sections: readonly Section[],
  outputs: readonly string[],
): string {
  const lines = text.split("\n");
  const rewritten: string[] = [];
  let copied = 0;
  for (const [at, { directive, from, to }] of sections.entries()) {
    const output = outputs[at] === "" ? [] : outputs[at]!.split("\n");
    if (output.includes("")) throw directive.error("an output must not have a blank line");
    rewritten.push(...lines.slice(copied, from), ...output);
    copied = to;
  }
  return [...rewritten, ...lines.slice(copied)].join("\n");
}

function describeFailure(directive: Directive, expected: string, actual: string): string {
  const wanted = expected.split("\n");
  const got = actual.split("\n");
  let first = 0;
  while (wanted[first] === got[first]) first++;
  return (
    `${directive.position}: ${directive.command} prints something else ` +
    `from line ${first + 1} of its output on\n` +
    `expected:\n${indent(wanted)}\nprinted:\n${indent(got)}`
  );
}

function indent(lines: readonly string[]): string {
  return lines.map((line) => `  ${line}`).join("\n");
}

function handlerFailure(directive: Directive, cause: unknown): unknown {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new KvsError(
    "SIM_DATADRIVEN_FAILED",
    `${directive.position}: ${directive.command} threw: ${reason}`,
    { outcome: "none", cause },
  );
}

function invalid(position: string, problem: string): KvsError<"SIM_DATADRIVEN_INVALID"> {
  return new KvsError("SIM_DATADRIVEN_INVALID", `${position}: ${problem}`, { outcome: "none" });
}
