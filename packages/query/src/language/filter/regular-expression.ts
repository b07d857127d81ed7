import { RegularExpression, type Turns } from "@kvs/codec";
import { assert, atOnce, inTurns } from "@kvs/env/internal";
import { givenScalar } from "@kvs/protocol/internal";
import { RE2JS } from "re2js";
import { queryError } from "../query-error.ts";
import { type RegexTest } from "./filter-node.ts";
import {
  LOOKAROUNDS_MAX,
  type Lookaround,
  LookaroundRegex,
  type Places,
  type Program,
  withGroups,
} from "./lookaround.ts";
import { NativeRegex } from "./native-regex.ts";
import { badOperand } from "./query-reader.ts";
import { expandScripts, translatePcre } from "./pcre-syntax.ts";
import { classEnd } from "./class-end.ts";

/** Characters of a pattern: compiling takes milliseconds at this length. */
export const REGEX_PATTERN_MAX = 4096;

/**
 * Instructions of a compiled pattern: the most a character of text can cost, in steps of up to 40 ns.
 * The worst patterns need 40 ms for 1000 characters, most 30 µs.
 */
const REGEX_INSTRUCTIONS_MAX = 1000;

/**
 * Characters of a text times instructions of the pattern that is tried on it within one turn: a test
 * takes up to half a second at this bound, mostly a few milliseconds. A pattern of
 * ten instructions may be tried on 800,000 characters, the largest on 8,000. A search in turns has no bound.
 */
export const REGEX_WORK_MAX: number = 8 << 20;

/**
 * A test from a pattern and its `$options`, in MongoDB's syntax.
 *
 * @param isLiteral The pattern is the source of a `RegExp`.
 * @throws {KvsError} `QUERY_BAD_REGEX`; `QUERY_BAD_OPERAND` for an unknown option.
 */
export function fromPattern(
  pattern: string,
  options: string,
  at: string,
  isLiteral = false,
): RegexTest {
  for (const option of options) {
    if (!"imsxu".includes(option)) {
      throw badOperand(
        `${at} with $options`,
        `unknown regular expression flag ${JSON.stringify(option)}`,
        "the valid flags are i, m, s, x and u",
        51_108,
      );
    }
  }
  if (pattern.length > REGEX_PATTERN_MAX) throw tooLong(pattern, at);
  if (!pattern.isWellFormed())
    throw badRegex(at, "it contains a lone surrogate", "use valid Unicode");
  const translation = translatePcre(pattern, options, isLiteral);
  return {
    ...checked(translation.pattern, sortedOptions(options), at),
    hasSoftEnd: translation.hasSoftEnd,
    written: { pattern, options: new RegularExpression(pattern, options).options },
  };
}

/** Whether a value in a query is a regular expression: a `RegExp`, a `RegularExpression`, or that of the package `bson`. */
export function isExpression(value: unknown): value is RegExp | RegularExpression {
  if (typeof value !== "object" || value === null) return false;
  // Unlike `instanceof`, the tag also knows a `RegExp` of another context.
  return (
    Object.prototype.toString.call(value) === "[object RegExp]" ||
    (value as { _bsontype?: unknown })._bsontype === "BSONRegExp"
  );
}

/**
 * A test from a regular expression in a query. As in MongoDB, the source of a `RegExp` is read as any other pattern;
 * its flags `d`, `g` and `y` change nothing.
 *
 * @param options In place of its own.
 */
export function fromExpression(
  expression: RegExp | RegularExpression,
  at: string,
  options?: string,
): RegexTest {
  if (!(expression instanceof RegExp)) {
    const exact = givenScalar(expression, at) as RegularExpression;
    return fromPattern(exact.pattern, options ?? exact.options, at);
  }
  refuseSetOperations(expression, at);
  return fromPattern(
    expression.source,
    options ?? expression.flags.replaceAll(/[dgy]/gu, ""),
    at,
    true,
  );
}

function refuseSetOperations({ flags }: RegExp, at: string): void {
  if (flags.includes("v"))
    throw badRegex(at, "the flag v is not supported", "use the flag u, without set operations");
}

/**
 * A test with the meaning that JavaScript gives an expression, as JSON Schema demands. Of its flags `i`, `m`
 * and `s` count, and `d`, `g`, `u` and `y` change nothing here.
 *
 * @throws {KvsError} `QUERY_BAD_REGEX`.
 */
export function fromRegExp(expression: RegExp, at: string): RegexTest {
  refuseSetOperations(expression, at);
  const source = expression.source;
  if (source.length > REGEX_PATTERN_MAX) throw tooLong(source, at);
  const unsupported = findUnsupported(source, UNSUPPORTED_IN_JAVASCRIPT);
  if (unsupported !== undefined) throw badRegex(at, ...unsupported);
  const isUnicode = expression.flags.includes("u");
  const translated = RE2JS.translateRegExp(plainEscapes(source, isUnicode));
  return checked(translated, sortedOptions(expression.flags), at);
}

/**
 * Resolves escapes that the library takes for those of RE2: without the flag `u`, JavaScript reads
 * `\\A` as "A", and it writes one character above U+FFFF as two escapes.
 */
function plainEscapes(source: string, isUnicode: boolean): string {
  const letters = isUnicode ? "" : "AEPQapz";
  return source.replaceAll(
    /\\u(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})|\\([^])/gi,
    (escape: string, high?: string, low?: string, letter?: string) => {
      if (high !== undefined && low !== undefined) {
        return String.fromCharCode(parseInt(high, 16), parseInt(low, 16));
      }
      return letter !== undefined && letters.includes(letter) ? letter : escape;
    },
  );
}

/**
 * A parsed test, compiled: "does the text hold a match?". Unless it may pause, it throws `QUERY_TEXT_TOO_LONG` for
 * a text beyond `REGEX_WORK_MAX`.
 *
 * Cost: time linear in the text, whatever the pattern; some 30 ns a character for most, a fifth of
 * that for a simple one (native-regex.ts), and 40 µs for the worst that is allowed. Source: Cox,
 * "Regular Expression Matching Can Be Simple And Fast" (2007).
 */
export class CompiledRegex {
  /** The most that a character costs, in plain conditions on a byte. */
  readonly cost: number;
  readonly #expression: RE2JS;
  /** Runs the compiled pattern in place of the library, if it has lookarounds. */
  readonly #around: LookaroundRegex | undefined;
  /** Tests in place of the library, if the pattern is simple enough. */
  readonly #native: NativeRegex | undefined;
  readonly #charactersMax: number;
  readonly #hasSoftEnd: boolean;
  readonly #written: RegexTest["written"];
  /** Finds the matches of a pattern with a soft end, in a text that ends in a line feed. */
  #ownEngine: LookaroundRegex | undefined;

  constructor({ pattern, options, hasSoftEnd = false, written }: RegexTest) {
    this.#hasSoftEnd = hasSoftEnd;
    this.#written = written;
    const { pattern: plain, lookarounds } = withGroups(pattern);
    this.#expression = compile(plain, options);
    const { prog } = this.#expression.re2() as Engine;
    if (lookarounds.length === 0) this.#native = NativeRegex.of(prog);
    else this.#around = this.#newOwnEngine(lookarounds);
    const instructions = this.#expression.programSize();
    this.#charactersMax = Math.floor(REGEX_WORK_MAX / instructions);
    // No cost is below `instructions`, so a text that is tested without a pause is never too long.
    this.cost =
      this.#native === undefined
        ? Math.max(COST_MIN, INSTRUCTION_COST * instructions)
        : Math.max(NATIVE_COST_MIN, this.#native.steps, instructions);
  }

  test(text: string): boolean {
    this.#checkLength(text);
    if (this.#around !== undefined) return atOnce(this.#around.test(text));
    const engine = this.#native ?? this.#expression;
    return engine.test(text) || (this.#hasLastLineFeed(text) && engine.test(text.slice(0, -1)));
  }

  /** Whether a stored value is this expression. */
  equals(value: unknown): boolean {
    const written = this.#written;
    if (written === undefined) return false;
    if (value instanceof RegularExpression)
      return value.pattern === written.pattern && value.options === written.options;
    // A `RegExp` does not tell whether its slashes were escaped.
    return (
      value instanceof RegExp &&
      value.flags === written.options &&
      unescaped(value.source) === unescaped(written.pattern)
    );
  }

  #hasLastLineFeed(text: string): boolean {
    return this.#hasSoftEnd && text.endsWith("\n");
  }

  /** The size of the compiled pattern. */
  get instructions(): number {
    return this.#expression.programSize();
  }

  /** Finds where the matches and their groups are; each search is linear in the rest of the text. */
  matcher(text: string): Matcher {
    this.#checkLength(text);
    if (this.#around !== undefined) return matcherAround(this.#around, text);
    if (!this.#hasLastLineFeed(text)) return this.#expression.matcher(text);
    // Two searches, as in `test`, could not tell which of their matches the pattern prefers.
    return matcherAround((this.#ownEngine ??= this.#newOwnEngine([])), text, text.length - 1);
  }

  #newOwnEngine(lookarounds: readonly Lookaround[]): LookaroundRegex {
    const { prog } = this.#expression.re2() as Engine;
    const numbers = this.#expression.namedGroups();
    return new LookaroundRegex(prog, lookarounds, {
      count: this.#expression.groupCount(),
      numberOf: (name) => numbers[name]!,
    });
  }

  /** As `test`, with pauses within the text. */
  async testInTurns(text: string, turns: Turns): Promise<boolean> {
    if (await this.#searchInTurns(text, turns)) return true;
    return this.#hasLastLineFeed(text) && this.#searchInTurns(text.slice(0, -1), turns);
  }

  async #searchInTurns(text: string, turns: Turns): Promise<boolean> {
    if (this.#around !== undefined) return inTurns(this.#around.test(text), turns);
    if (this.#native !== undefined) return this.#native.testInTurns(text, turns);
    const engine = this.#expression.re2() as Engine;
    if (engine.prefixComplete) return this.#expression.test(text);
    const literals: Literals = {
      indexOfString: ({ str }) => text.indexOf(str),
      indexOfAnyString: () => 0,
    };
    if (engine.prefilter?.eval(literals, 0) === false) return false;
    const search = new SlicedSearch(engine, text);
    for (;;) {
      const isFound = search.run();
      if (isFound !== undefined) return isFound;
      await turns.wait();
    }
  }

  #checkLength({ length }: string): void {
    if (length > this.#charactersMax) throw textTooLong(length, this.#charactersMax);
  }
}

export interface Matcher {
  find(from: number): boolean;
  start(): number;
  end(): number;
  groupCount(): number;
  group(group: number): string | null;
}

function matcherAround(regex: LookaroundRegex, text: string, softEnd?: number): Matcher {
  if (regex.hasHiddenGroup)
    throw badRegex(
      "regex",
      "a capturing group inside a lookaround is not supported here",
      "use (?:…)",
    );
  const holding = atOnce(regex.holdingIn(text));
  let found: Places | undefined;
  return {
    find: (from) => (found = atOnce(regex.find({ text, holding, softEnd }, from))) !== undefined,
    start: () => found![0]!,
    end: () => found![1]!,
    groupCount: () => regex.groups.length,
    group(group) {
      const at = 2 * regex.groups[group - 1]!;
      return found![at + 1] === undefined ? null : text.slice(found![at], found![at + 1]);
    },
  };
}

/** A pattern without the escapes that `RegExp` adds to its source. */
function unescaped(pattern: string): string {
  return pattern === "(?:)" ? "" : pattern.replaceAll("\\/", "/").replaceAll("\\n", "\n");
}

/** Building a state of the automaton costs this much at least, and this much for each instruction. */
const COST_MIN = 128;
const INSTRUCTION_COST = 4;
/** JavaScript's engine needs less for a character, but compiles the pattern during its first tests. */
const NATIVE_COST_MIN = 32;

/** What is used of the inner parts of re2js. The library does not document them, so tests compare `testInTurns` with `test`. */
interface Engine {
  readonly prog: Program;
  /** Whether the pattern is a plain text. */
  readonly prefixComplete: boolean;
  /** Rules out a text that lacks a literal which every match contains. */
  readonly prefilter: { eval(literals: Literals, position: number): boolean } | null;
  /** Flags that hold wherever a match begins. */
  readonly cond: number;
  readonly dfa: {
    readonly numClasses: number;
    runeClass(point: number): number;
    start(input: { context(): number }, position: number): State;
    /** `null` if the cache of states is full. */
    step(state: State, pointClass: number, point: number, anchor: number): State | null;
    resetCache(kept: State): State;
  };
}

interface Literals {
  indexOfString(literal: { readonly str: string }): number;
  indexOfAnyString(): number;
}

interface State {
  readonly isMatch: boolean;
  readonly nfaStates: readonly number[];
  /** Transitions that are known, by class of character. */
  readonly next: readonly (State | null)[] | null;
  readonly nextAnchored: State["next"];
}

/** Constants of re2js: a flag of `cond`, and the character after the last one. */
const BEGIN_TEXT = 4;
const END_TEXT = -1;
/** Known transitions in one slice, and how many of them a new one counts as. A slice takes 5 ms at worst. */
const SLICE_STEPS = 65_536;
const NEW_STEP_COST = 1024;

/** Steps the library's automaton through a text: its own loop cannot pause, and a match may span any cut of the text. */
class SlicedSearch {
  readonly #dfa: Engine["dfa"];
  readonly #text: string;
  readonly #isAnchored: boolean;
  #state: State;
  #position = 0;

  constructor({ dfa, cond }: Engine, text: string) {
    this.#dfa = dfa;
    this.#text = text;
    this.#isAnchored = (cond & BEGIN_TEXT) !== 0;
    this.#state = dfa.start({ context: () => BEGIN_TEXT }, 0);
  }

  /** Whether the text holds a match; `undefined` if this slice did not decide it. */
  run(): boolean | undefined {
    const [dfa, text, isAnchored] = [this.#dfa, this.#text, this.#isAnchored];
    let [state, at] = [this.#state, this.#position];
    for (let left = SLICE_STEPS; left > 0; left--) {
      if (at === text.length) return this.#step(state, dfa.numClasses, END_TEXT).isMatch;
      const point = text.codePointAt(at)!;
      at += point > 0xffff ? 2 : 1;
      const pointClass = dfa.runeClass(point);
      const known = (isAnchored ? state.nextAnchored : state.next)?.[pointClass] ?? undefined;
      if (known === undefined) left -= NEW_STEP_COST;
      state = known ?? this.#step(state, pointClass, point);
      if (state.isMatch || state.nfaStates.length === 0) return state.isMatch;
    }
    this.#state = state;
    this.#position = at;
    return undefined;
  }

  #step(state: State, pointClass: number, point: number): State {
    const dfa = this.#dfa;
    const anchor = Number(this.#isAnchored);
    const next =
      dfa.step(state, pointClass, point, anchor) ??
      dfa.step(dfa.resetCache(state), pointClass, point, anchor);
    assert(next !== null, "an empty cache has room for two states");
    return next;
  }
}

function compile(pattern: string, options: string): RE2JS {
  let flags = 0;
  if (options.includes("i")) flags |= RE2JS.CASE_INSENSITIVE;
  if (options.includes("m")) flags |= RE2JS.MULTILINE;
  if (options.includes("s")) flags |= RE2JS.DOTALL;
  return RE2JS.compile(expandScripts(pattern), flags);
}

function sortedOptions(options: string): string {
  return ["i", "m", "s"].filter((option) => options.includes(option)).join("");
}

/** The library folds the case of a range character by character: 5 ms for the widest, and a pattern has room for 600. */
const WIDE_RANGES_MAX = 16;

/** The ranges of a pattern that may be slow to compile. */
export function wideRangesOf(pattern: string, options: string): number {
  const isFolded = options.includes("i") || /\(\?[a-zU]{0,4}i/.test(pattern);
  return isFolded ? (pattern.match(/-(?:\\?[\u1000-\uFFFF]|\\u|\\x\{\w{4})/g)?.length ?? 0) : 0;
}

function checked(pattern: string, options: string, at: string): RegexTest {
  if (!pattern.isWellFormed())
    throw badRegex(at, "it contains a lone surrogate", "use valid Unicode");
  if (wideRangesOf(pattern, options) > WIDE_RANGES_MAX) {
    const problem = `it has more than ${WIDE_RANGES_MAX} case-insensitive ranges that extend beyond U+1000`;
    throw badRegex(at, problem, "use a class such as \\p{L}, or remove the flag i");
  }
  const { pattern: plain, lookarounds } = withGroups(pattern);
  if (lookarounds.length > LOOKAROUNDS_MAX) {
    const problem = `it has ${lookarounds.length} lookarounds, but at most ${LOOKAROUNDS_MAX} are allowed`;
    throw badRegex(at, problem, "split it into several conditions");
  }
  let instructions: number;
  try {
    instructions = compile(plain, options).programSize();
  } catch (error) {
    throw badRegex(at, ...problemOf(pattern, error));
  }
  if (instructions > REGEX_INSTRUCTIONS_MAX) {
    throw badRegex(
      at,
      `it compiles to ${instructions} instructions, but at most ${REGEX_INSTRUCTIONS_MAX} are allowed`,
      "use smaller repetition counts",
    );
  }
  return { type: "regex", pattern, options };
}

type Unsupported = readonly [start: RegExp, what: string, advice: string];

/** What JavaScript has and linear time does not allow. */
const UNSUPPORTED_IN_JAVASCRIPT: readonly Unsupported[] = [
  [/^\\(?:[1-9]|k[<{'])/, "a back-reference", "compare the matched parts in your application"],
];

/** What PCRE has beyond that, or RE2 does not know. */
const UNSUPPORTED: readonly Unsupported[] = [
  ...UNSUPPORTED_IN_JAVASCRIPT,
  [/^\(\?P=/, "a back-reference", "compare the matched parts in your application"],
  [
    /^\(\?>|^[*+?}]\+/,
    "an atomic or possessive group",
    "use a plain group or quantifier, since matching never backtracks",
  ],
  [/^\(\?(?:R|[0-9+]|&|P>)/, "recursion", "write out each level of nesting"],
  [/^\(\?\(/, "a conditional", "write the two cases as alternatives, separated by |"],
];

function findUnsupported(
  pattern: string,
  constructs: readonly Unsupported[],
): readonly [problem: string, advice: string] | undefined {
  let at = 0;
  while (at < pattern.length) {
    const rest = pattern.slice(at, at + 4);
    const found = constructs.find(([start]) => start.test(rest));
    if (found !== undefined) return [`${found[1]} is not supported`, found[2]];
    if (rest.startsWith("[")) at = classEnd(pattern, at);
    else at += rest.startsWith("\\") ? 2 : 1; // what is escaped begins nothing
  }
  return undefined;
}

/** The problem and what to do, from the pattern first: the library's own words name only RE2. */
function problemOf(pattern: string, error: unknown): readonly [problem: string, advice: string] {
  const words = error instanceof Error ? error.message : "";
  const property = /`\\[pP]\{(.{0,40})\}`/u.exec(words)?.[1];
  if (property !== undefined)
    return [
      `the property ${property} is unknown`,
      "use a category such as Lu, or a script such as Han",
    ];
  const problem = /regexp: ([^:]*)/.exec(words)?.[1] ?? "it is not valid RE2 syntax";
  const advice = "see docs/query-language.md for the syntax";
  return findUnsupported(pattern, UNSUPPORTED) ?? [problem, advice];
}

function tooLong(pattern: string, at: string): Error {
  return badRegex(
    at,
    `it has ${pattern.length} characters, but at most ${REGEX_PATTERN_MAX} are allowed`,
    "use $in to match a list of strings",
  );
}

/** Neither "matches" nor "does not" would be true of what was not tried. */
function textTooLong(characters: number, charactersMax: number): Error {
  return queryError(
    "QUERY_TEXT_TOO_LONG",
    `a document contains a string of ${characters} characters, but this regular expression can search at ` +
      `most ${charactersMax}; simplify the pattern, or exclude such documents with an earlier condition`,
    { characters, charactersMax },
  );
}

function badRegex(at: string, problem: string, advice: string): Error {
  return queryError(
    "QUERY_BAD_REGEX",
    `at ${at}: invalid regular expression: ${problem}; ${advice}`,
    {
      mongoCode: 51_091,
    },
  );
}
