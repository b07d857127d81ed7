/**
 * Searches by a regular expression with lookahead or lookbehind, in time linear in the text.
 *
 * Whether a lookaround holds depends only on the position. So one pass over the text for each, the inner ones first, notes
 * where it holds: forwards for a lookbehind, and backwards along reversed edges for a lookahead. The search itself then
 * treats them like `^`. Source: Barrière and Pit-Claudel, "Linear Matching of JavaScript Regular Expressions" (2024).
 *
 * re2js parses and compiles the pattern, with a group in the place of each lookaround. Only running it is done here.
 */
import { type Sliced, assert } from "@kvs/env/internal";
import { classEnd } from "./class-end.ts";

/** Each has one bit for every position of the text. */
export const LOOKAROUNDS_MAX = 32;
/** Visits of states between two pauses: a few milliseconds. */
const SLICE_VISITS = 32_768;

/** What is used of the inner parts of re2js. It does not document them, so tests compare with JavaScript's own engine. */
export interface Program {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

export interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  /** One character, or the first and last character of each range. */
  readonly runes: Int32Array;
  matchRune(point: number): boolean;
}

export const Op = {
  ALT: 1,
  CAPTURE: 3,
  EMPTY_WIDTH: 4,
  FAIL: 5,
  MATCH: 6,
  NOP: 7,
  FIRST_RUNE: 8,
  LAST_RUNE: 11,
} as const;
export const Context = {
  LINE: 1,
  LINE_END: 2,
  TEXT: 4,
  TEXT_END: 8,
  BORDER: 16,
  NO_BORDER: 32,
} as const;

export interface Lookaround {
  /** Of its group. */
  readonly name: string;
  readonly isAhead: boolean;
  readonly isWanted: boolean;
}

/** The pattern with a named group for each lookaround, in their order. */
export function withGroups(source: string): { pattern: string; lookarounds: Lookaround[] } {
  const lookarounds: Lookaround[] = [];
  if (!/\(\?<?[=!]/u.test(source)) return { pattern: source, lookarounds };
  let pattern = "";
  for (let at = 0; at < source.length;) {
    const end = source[at] === "[" ? classEnd(source, at) : undefined;
    const [taken, behind, sign] = /^(?:\(\?(<?)([=!])|\\Q.*?(?:\\E|$)|\\?.)/su.exec(
      source.slice(at),
    )!;
    const name = `lookaround_${lookarounds.length}`;
    if (sign !== undefined)
      lookarounds.push({ name, isAhead: behind === "", isWanted: sign === "=" });
    // `\b\B` never holds. It keeps the compiler from dropping a group that nothing can match.
    pattern +=
      sign === undefined ? source.slice(at, end ?? at + taken.length) : `(?P<${name}>\\b\\B|`;
    at = end ?? at + taken.length;
  }
  return { pattern, lookarounds };
}

/** A step from one state to another. It takes a character, or tests the position, as its instruction says. */
interface Edge {
  readonly to: number;
  readonly instruction: Instruction;
  /** If it passes over a lookaround: the bit that must be set at the position. Else 0. */
  readonly bit: number;
}

/** One pass over a text. */
interface Pass {
  readonly start: number;
  readonly goal: number;
  readonly isForward: boolean;
}

/** Where a match begins and ends, and then each group; a group that took no part has holes. */
export type Places = readonly number[];

interface Thread {
  readonly edge: Edge;
  readonly places: Places | undefined;
}

export class LookaroundRegex {
  /** The numbers that the pattern's own groups have in the program. */
  readonly groups: readonly number[];
  /** Whether one of them stands in a lookaround that must hold. What it takes is not known. */
  readonly hasHiddenGroup: boolean;
  readonly #program: Program;
  readonly #forward: Edge[][];
  readonly #backward: Edge[][];
  /** By the number of its group. */
  readonly #lookarounds = new Map<number, Lookaround & { readonly bit: number }>();
  /** The inner ones first: their groups open later. */
  readonly #passes: (Pass & { readonly bit: number; readonly isWanted: boolean })[] = [];
  readonly #main: Pass;

  /** @param numberOf Gives the number of a named group. */
  constructor(
    program: Program,
    lookarounds: readonly Lookaround[],
    groups: { readonly count: number; readonly numberOf: (name: string) => number },
  ) {
    const { inst, start } = program;
    this.#program = program;
    for (const [at, each] of lookarounds.entries())
      this.#lookarounds.set(groups.numberOf(each.name), { ...each, bit: 1 << at });
    const numbers = Array.from({ length: groups.count }, (_, at) => at + 1);
    this.groups = numbers.filter((number) => !this.#lookarounds.has(number));
    this.#forward = [];
    this.#backward = inst.map(() => []);
    for (const state of inst.keys()) {
      for (const edge of this.#edgesOf(state))
        this.#backward[edge.to]!.push({ ...edge, to: state });
    }
    let hasHiddenGroup = false;
    for (const [number, { isAhead, isWanted, bit }] of [...this.#lookarounds].toReversed()) {
      const open = inst.find(({ op, arg }) => op === Op.CAPTURE && arg === 2 * number);
      if (open === undefined) continue; // it is repeated 0 times
      const { states, close } = this.#bodyOf(open);
      const [first, last] = isAhead ? [close, open.out] : [open.out, close];
      this.#passes.push({ start: first, goal: last, isForward: !isAhead, bit, isWanted });
      hasHiddenGroup ||= isWanted && states.some((state) => this.#isOwnGroup(inst[state]!));
    }
    this.hasHiddenGroup = hasHiddenGroup;
    this.#main = { start, goal: inst.findIndex(({ op }) => op === Op.MATCH), isForward: true };
  }

  /** Whether the text holds a match. */
  *test(text: string): Sliced<boolean> {
    const subject = { text, holding: yield* this.holdingIn(text) };
    let isFound = false;
    yield* this.#run(this.#main, subject, { from: 0, reached: () => ((isFound = true), "stop") });
    return isFound;
  }

  /** For each position, the bits of the lookarounds that are satisfied there. */
  *holdingIn(text: string): Sliced<Int32Array> {
    const holding = new Int32Array(text.length + 1);
    for (const pass of this.#passes) {
      const { bit, isWanted, isForward } = pass;
      if (!isWanted) for (let at = 0; at < holding.length; at++) holding[at]! |= bit;
      const reached = (at: number): undefined => void (holding[at]! ^= bit);
      yield* this.#run(pass, { text, holding }, { from: isForward ? 0 : text.length, reached });
    }
    return holding;
  }

  /** The match that a backtracking search from this position would find. */
  *find(subject: Subject, from: number): Sliced<Places | undefined> {
    let found: Places | undefined;
    const reached = (at: number, places: Places | undefined): "prefer" => {
      found = places!.with(1, at);
      return "prefer";
    };
    yield* this.#run(this.#main, subject, { from, reached, notesPlaces: true });
    return found;
  }

  #run(pass: Pass, subject: Subject, options: RunOptions): Sliced<void> {
    return new Run(pass.isForward ? this.#forward : this.#backward, pass, subject, options).all();
  }

  /** An edge leads over a lookaround, and none into its body or out of it. */
  #edgesOf(state: number): Edge[] {
    const known = this.#forward[state];
    if (known !== undefined) return known;
    const instruction = this.#program.inst[state]!;
    const { op, out, arg } = instruction;
    const lookaround = op === Op.CAPTURE ? this.#lookarounds.get(arg >> 1) : undefined;
    let targets = op === Op.ALT ? [out, arg] : [out];
    if (op === Op.FAIL || op === Op.MATCH) targets = [];
    if (lookaround !== undefined)
      targets = arg % 2 === 0 ? [this.#program.inst[this.#bodyOf(instruction).close]!.out] : [];
    return (this.#forward[state] = targets.map((to) => ({
      to,
      instruction,
      bit: lookaround?.bit ?? 0,
    })));
  }

  /** The states within a lookaround, and the one that closes its group. */
  #bodyOf(open: Instruction): { readonly states: number[]; readonly close: number } {
    const reached = new Set([open.out]);
    for (const state of reached) for (const { to } of this.#edgesOf(state)) reached.add(to);
    const [states, { inst }] = [[...reached], this.#program];
    const close = states.find(
      (at) => inst[at]!.op === Op.CAPTURE && inst[at]!.arg === open.arg + 1,
    );
    assert(close !== undefined, "a group that opens closes");
    return { states, close };
  }

  #isOwnGroup({ op, arg }: Instruction): boolean {
    return op === Op.CAPTURE && !this.#lookarounds.has(arg >> 1);
  }
}

interface Subject {
  readonly text: string;
  readonly holding: Int32Array;
  /** A further position at which the anchor for the end of the text holds. */
  readonly softEnd?: number | undefined;
}

/** `prefer` gives up the ways that are less preferred than the one that has arrived, and begins no new one. */
type Verdict = "stop" | "prefer" | undefined;

interface RunOptions {
  readonly from: number;
  readonly reached: (at: number, places: Places | undefined) => Verdict;
  readonly notesPlaces?: boolean;
}

/** Follows all ways at once, in the order of their preference, and begins a new one at each position. */
class Run {
  readonly #edges: readonly (readonly Edge[])[];
  readonly #pass: Pass;
  readonly #subject: Subject;
  readonly #options: RunOptions;
  readonly #visitedAt: Int32Array;
  #at: number;
  #visits = 0;
  /** The ways that need the next character. */
  #waiting: Thread[] = [];
  #verdict: Verdict;

  constructor(edges: readonly Edge[][], pass: Pass, subject: Subject, options: RunOptions) {
    this.#edges = edges;
    this.#pass = pass;
    this.#subject = subject;
    this.#options = options;
    this.#visitedAt = new Int32Array(edges.length).fill(-1);
    this.#at = options.from;
  }

  *all(): Sliced<void> {
    const { start, isForward } = this.#pass;
    const end = isForward ? this.#subject.text.length : 0;
    for (let begins = true; ; this.#step()) {
      if (begins) this.#visit(start, this.#options.notesPlaces ? [this.#at, this.#at] : undefined);
      begins &&= this.#verdict === undefined;
      const isOver = this.#verdict === "stop" || (!begins && this.#waiting.length === 0);
      if (isOver || this.#at === end) return;
      if (this.#visits < SLICE_VISITS) continue;
      this.#visits = 0;
      yield;
    }
  }

  #step(): void {
    const [{ text }, { isForward }, threads] = [this.#subject, this.#pass, this.#waiting];
    const point = isForward ? text.codePointAt(this.#at)! : pointBefore(text, this.#at);
    this.#at += (point > 0xffff ? 2 : 1) * (isForward ? 1 : -1);
    this.#waiting = [];
    this.#verdict = undefined;
    for (const { edge, places } of threads) {
      if (edge.instruction.matchRune(point)) this.#visit(edge.to, places);
    }
  }

  #visit(state: number, places: Places | undefined): void {
    const at = this.#at;
    if (this.#verdict !== undefined || this.#visitedAt[state] === at) return;
    this.#visitedAt[state] = at;
    this.#visits++;
    if (state === this.#pass.goal) this.#verdict = this.#options.reached(at, places);
    else for (const edge of this.#edges[state]!) this.#follow(edge, places);
  }

  #follow(edge: Edge, places: Places | undefined): void {
    const [at, { text, holding, softEnd }, { op, arg }] = [
      this.#at,
      this.#subject,
      edge.instruction,
    ];
    if ((holding[at]! & edge.bit) !== edge.bit) return;
    const soft = at === softEnd ? Context.TEXT_END : 0;
    if (op === Op.EMPTY_WIDTH && (arg & ~(contextAt(text, at) | soft)) !== 0) return;
    if (op === Op.CAPTURE)
      this.#visit(edge.to, places && Object.assign([...places], { [arg]: at }));
    else if (op < Op.FIRST_RUNE) this.#visit(edge.to, places);
    else this.#waiting.push({ edge, places });
  }
}

function pointBefore(text: string, at: number): number {
  const pair = text.codePointAt(at - 2) ?? 0;
  return pair > 0xffff ? pair : text.charCodeAt(at - 1);
}

/** Which of `^`, `$`, `\b` and their kin hold at a position. */
function contextAt(text: string, at: number): number {
  const [before, after] = [text[at - 1], text[at]];
  let context = isWord(before) === isWord(after) ? Context.NO_BORDER : Context.BORDER;
  if (before === undefined) context |= Context.TEXT | Context.LINE;
  if (before === "\n") context |= Context.LINE;
  if (after === undefined) context |= Context.TEXT_END | Context.LINE_END;
  return after === "\n" ? context | Context.LINE_END : context;
}

function isWord(character: string | undefined): boolean {
  return character !== undefined && /\w/u.test(character);
}
