/**
 * Searches with JavaScript's own engine, for patterns on which its backtracking stays bounded.
 *
 * The `RegExp` is written from the program that re2js has compiled, so it inherits the meaning of
 * classes, case folding, `.` and the anchors. It has no flag but `u`, and no repeat.
 *
 * 1. The program is unfolded into a tree of at most `STEPS_MAX` steps. One attempt at a position
 *    visits each step at most once, so a search is linear in the text.
 * 2. Only the existence of a match is asked. So a path ends once it can match without reading more,
 *    which removes a trailing repeat, as in `word.*`.
 * 3. A path that returns to the start is dropped, because the search begins there anyway. That
 *    removes a leading repeat, as in `.*word`.
 * 4. Any other repeat unfolds without end, so its pattern stays with the linear engine.
 */
import { type Turns } from "@kvs/env";
import { RE2JS } from "re2js";
import { Context, type Instruction, Op, type Program } from "./lookaround.ts";

const STEPS_MAX = 128;
/** V8 takes milliseconds to compile a class such as `\p{L}`, which has hundreds of ranges. */
const RANGES_MAX = 256;
/** Steps between two pauses: about a millisecond at worst. */
export const SLICE_STEPS: number = 1 << 19;
/** The `arg` of an instruction whose one character matches in any case. */
const FOLDS_CASE = 1;
const POINT_MAX = 0x10_ffff;
/** The only ASCII letters with a third case: the Kelvin sign for K, and the long s for S. */
const THIRD_CASES: ReadonlyMap<number, number> = new Map([
  [0x4b, 0x21_2a],
  [0x53, 0x01_7f],
]);

/** `\B` is missing, because V8 lets it hold between the halves of a surrogate pair. */
const ASSERTIONS: ReadonlyMap<number, string> = new Map([
  [Context.TEXT, "^"],
  [Context.TEXT_END, "$"],
  [Context.LINE, String.raw`(?<=^|\n)`],
  [Context.LINE_END, String.raw`(?=\n|$)`],
  [Context.BORDER, String.raw`\b`],
]);

export class NativeRegex {
  /** The most steps that an attempt at one position takes. */
  readonly steps: number;
  readonly #expression: RegExp;

  /** Returns `undefined` if the program does not unfold within the bounds. */
  static of(program: Program): NativeRegex | undefined {
    const unfolding = new Unfolding(program);
    const source = unfolding.run();
    return source === undefined ? undefined : new NativeRegex(source, unfolding.steps);
  }

  private constructor(source: string, steps: number) {
    this.steps = steps;
    this.#expression = new RegExp(source, "gu");
  }

  test(text: string): boolean {
    this.#expression.lastIndex = 0;
    return this.#expression.test(text);
  }

  /** As `test`, with pauses within the text. */
  async testInTurns(text: string, turns: Turns): Promise<boolean> {
    const length = Math.floor(SLICE_STEPS / this.steps);
    for (let from = 0; from <= text.length; from += length) {
      if (from > 0) await turns.wait();
      // A slice has context on both sides, so that no match that begins within it sees a cut.
      const before = Math.min(from, 2);
      const slice = text.slice(from - before, from + length + 2 * this.steps + 2);
      this.#expression.lastIndex = before;
      const match = this.#expression.exec(slice);
      if (match !== null && match.index < before + length) return true;
    }
    return false;
  }
}

class Unfolding {
  steps = 0;
  readonly #instructions: readonly Instruction[];
  readonly #start: Instruction;
  #ranges = 0;
  #isRefused = false;

  constructor({ inst, start }: Program) {
    this.#instructions = inst;
    this.#start = this.#instructionAt(start);
  }

  run(): string | undefined {
    const source = this.#unfold(this.#start);
    return this.#isRefused ? undefined : (source ?? "[]");
  }

  /** Returns the source for all that follows an instruction, or `undefined` if nothing matches there. */
  #unfold(instruction: Instruction): string | undefined {
    if (++this.steps > STEPS_MAX || this.#ranges > RANGES_MAX) this.#isRefused = true;
    const { op, out, arg } = instruction;
    if (this.#isRefused || op === Op.FAIL) return undefined;
    if (op === Op.MATCH) return "";
    if (op === Op.ALT) return this.#alternatives(out, arg);
    const head = op === Op.EMPTY_WIDTH ? ASSERTIONS.get(arg) : this.#characterClass(instruction);
    if (head === undefined) this.#isRefused = true;
    const rest = this.#follow(out);
    return rest === undefined ? undefined : `${head}${rest}`;
  }

  #alternatives(first: number, second: number): string | undefined {
    if ([first, second].some((at) => this.#instructionAt(at).op === Op.MATCH)) return "";
    const sources = [this.#follow(first), this.#follow(second)].filter((one) => one !== undefined);
    return sources.length === 2 ? `(?:${sources.join("|")})` : sources[0];
  }

  #follow(at: number): string | undefined {
    const instruction = this.#instructionAt(at);
    return instruction === this.#start ? undefined : this.#unfold(instruction);
  }

  /** Skips the instructions that neither read nor test anything. */
  #instructionAt(at: number): Instruction {
    let instruction = this.#instructions[at]!;
    while (instruction.op === Op.CAPTURE || instruction.op === Op.NOP) {
      instruction = this.#instructions[instruction.out]!;
    }
    return instruction;
  }

  #characterClass({ op, arg, runes }: Instruction): string | undefined {
    if (op < Op.FIRST_RUNE || op > Op.LAST_RUNE) return undefined;
    const point = runes[0]!;
    const isOne = runes.length === 1;
    const ranges = !isOne ? runes : (arg & FOLDS_CASE) === 0 ? [point, point] : casesOf(point);
    this.#ranges += ranges.length / 2;
    let source = "";
    for (let at = 0; at < ranges.length; at += 2) {
      source += `\\u{${ranges[at]!.toString(16)}}-\\u{${ranges[at + 1]!.toString(16)}}`;
    }
    return `[${source}]`;
  }
}

/** Returns the first and last code point of each range of characters that are cases of this letter. */
function casesOf(point: number): ArrayLike<number> {
  if (point < 0x80) {
    const capital = point & ~0x20;
    const cases = [capital, capital | 0x20, THIRD_CASES.get(capital) ?? capital];
    return cases.flatMap((each) => [each, each]);
  }
  // The library exports no table of cases, but spells them out in a class with a second member.
  const pattern = `[\\x{${point.toString(16)}}\\x{${POINT_MAX.toString(16)}}]`;
  const { prog } = RE2JS.compile(pattern, RE2JS.CASE_INSENSITIVE).re2() as { prog: Program };
  return prog.inst[prog.start]!.runes.slice(0, -2);
}
