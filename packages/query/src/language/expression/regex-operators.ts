/** Operators that search by regular expressions, with the engine of filters. */
import { type DocumentValue, RegularExpression, toExact } from "@kvs/codec/internal";
import { isKvsError, withoutCode } from "@kvs/env/internal";
import {
  CompiledRegex,
  REGEX_PATTERN_MAX,
  fromPattern,
  wideRangesOf,
} from "../filter/regular-expression.ts";
import { queryError } from "../query-error.ts";
import { type Evaluation, type Value, isNullish } from "./evaluation.ts";
import { type Call, type Operator, type Operators } from "./operator.ts";

export const REGEX_OPERATORS: Operators = {
  $regexMatch: searching(
    () => false,
    (regex, text, run) => {
      spendOnSearch(regex, text.length, run);
      return regex.test(text);
    },
  ),
  $regexFind: searching(
    () => null,
    (regex, text, run) => matchesOf(regex, text, 1, run)[0] ?? null,
  ),
  $regexFindAll: searching(
    () => [],
    (regex, text, run) => matchesOf(regex, text, Infinity, run),
  ),
};

/** What compiling costs, in steps: so much, and so much for each character of the pattern and each instruction. */
const COMPILE_STEPS = 2000;
const COMPILE_STEPS_EACH = 100;

function searching(
  withoutMatch: () => Value,
  search: (regex: CompiledRegex, text: string, run: Evaluation) => Value,
): Operator {
  return (call) => {
    const { input, regex, options = () => undefined } = call.named(["input", "regex"], ["options"]);
    const compiled = new LastRegex(call);
    const written = call.compiler.constantOf(regex);
    if (written !== undefined && call.compiler.mayCompileRegex()) {
      compiled.of(written.value, call.compiler.constantOf(options)?.value);
    }
    call.compiler.addSteps(16);
    return (run) => {
      const text = input(run);
      const expression = compiled.of(regex(run), options(run), run);
      if (isNullish(text)) return withoutMatch();
      const subject = call.text(text, 51_104);
      return expression === undefined ? withoutMatch() : search(expression, subject, run);
    };
  };
}

/** Keeps the expression that a call compiled last, for most calls have only one. */
export class LastRegex {
  readonly #call: Call;
  #last:
    | { readonly pattern: string; readonly options: string; readonly regex: CompiledRegex }
    | undefined;

  constructor(call: Call) {
    this.#call = call;
  }

  /** @param run Absent while the expression is compiled: a costly pattern then waits for its first use. */
  of(written: Value, writtenOptions: Value, run?: Evaluation): CompiledRegex | undefined {
    const source = this.#sourceOf(written, writtenOptions);
    if (source === undefined) return undefined;
    const [pattern, options] = source;
    run?.spendOnText(pattern.length + options.length);
    if (this.#last?.pattern === pattern && this.#last.options === options) return this.#last.regex;
    if (pattern.includes("\0"))
      throw this.#call.failed(
        "the pattern must not contain a null character (U+0000); use \\x00 instead",
        51_109,
      );
    const classSteps = stepsOfClasses(pattern, options);
    if (run === undefined && classSteps > WIDE_RANGE_STEPS) return undefined;
    run?.spend(classSteps);
    const regex = this.#compiled(pattern, options);
    this.#last = { pattern, options, regex };
    run?.spend(COMPILE_STEPS + COMPILE_STEPS_EACH * (pattern.length + regex.instructions));
    return regex;
  }

  /** MongoDB numbers an invalid pattern otherwise here than in a filter. */
  #compiled(pattern: string, options: string): CompiledRegex {
    try {
      return new CompiledRegex(fromPattern(pattern, options, this.#call.at));
    } catch (error) {
      if (!isKvsError(error, "QUERY_BAD_REGEX")) throw error;
      throw queryError("QUERY_BAD_REGEX", withoutCode(error), { mongoCode: 51_111 });
    }
  }

  #sourceOf(written: Value, writtenOptions: Value): [pattern: string, options: string] | undefined {
    const call = this.#call;
    const options = isNullish(writtenOptions) ? undefined : call.text(writtenOptions, 51_106);
    if (isNullish(written)) return undefined;
    if (typeof written === "string") return [written, options ?? ""];
    const regex = written instanceof RegExp ? toExact(written) : written;
    if (!(regex instanceof RegularExpression))
      throw call.needs("a string or a regular expression", regex, 51_105);
    if (options !== undefined && regex.options !== "") {
      throw call.failed(
        'flags are set in both "regex" and "options"; set them in only one place',
        51_107,
      );
    }
    return [regex.pattern, options ?? regex.options];
  }
}

/** What a wide range and a class of Unicode cost to compile. */
const WIDE_RANGE_STEPS = 100_000;
const UNICODE_CLASS_STEPS = 5000;

function stepsOfClasses(pattern: string, options: string): number {
  const start = pattern.slice(0, REGEX_PATTERN_MAX);
  const ranges = wideRangesOf(start, options);
  return ranges * WIDE_RANGE_STEPS + (start.match(/\\p/gi)?.length ?? 0) * UNICODE_CLASS_STEPS;
}

/** A search may look at all of the text with every instruction, wherever its match ends. */
function spendOnSearch(regex: CompiledRegex, characters: number, run: Evaluation): void {
  run.spend(16 + (characters * regex.instructions) / 8);
}

function matchesOf(
  regex: CompiledRegex,
  text: string,
  most: number,
  run: Evaluation,
): DocumentValue[] {
  const matches: DocumentValue[] = [];
  let [counted, idx] = [0, 0];
  for (const { start, end, captures } of searchesOf(regex, text, run, text.length - 1)) {
    idx += codePointsIn(text, counted, start);
    counted = start;
    if (matches.push({ match: text.slice(start, end), idx, captures }) === most) break;
  }
  return matches;
}

export interface Match {
  readonly start: number;
  readonly end: number;
  readonly captures: readonly (string | null)[];
}

/** @param lastFrom No search but the first begins after this position. */
export function* searchesOf(
  regex: CompiledRegex,
  text: string,
  run: Evaluation,
  lastFrom: number,
): Iterable<Match> {
  const matcher = regex.matcher(text);
  let from = 0;
  do {
    spendOnSearch(regex, text.length - from, run);
    if (!matcher.find(from)) break;
    const [start, end] = [matcher.start(), matcher.end()];
    run.spend(matcher.groupCount() * (1 + end - start));
    const captures = Array.from({ length: matcher.groupCount() }, (_, group) =>
      matcher.group(group + 1),
    );
    yield { start, end, captures };
    from = end > start ? end : end + ((text.codePointAt(end) ?? 0) > 0xffff ? 2 : 1);
  } while (from <= lastFrom);
}

export function codePointsIn(text: string, from = 0, to: number = text.length): number {
  let count = 0;
  for (let at = from; at < to; at++) if ((text.charCodeAt(at) & 0xfc00) !== 0xdc00) count++;
  return count;
}
