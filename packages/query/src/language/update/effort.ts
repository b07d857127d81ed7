import {
  type DocumentValue,
  type MemberWalk,
  type Turns,
  decodeExactAt,
  decodeExactInTurns,
  decodedSizeInTurns,
  isShortDocument,
} from "@kvs/codec/internal";
import { type Random, type Steps, awaited } from "@kvs/env/internal";
import { COLLATION_COST } from "../collation/collation.ts";
import type { DecodingMemory } from "../decoding-memory.ts";
import { PAUSE_WORK } from "../element-stack.ts";
import { type ExpressionScope } from "../expression/compile-expression.ts";
import { Mongo, updateError } from "./update-error.ts";
import type { UpdateTrace } from "./update-trace.ts";

/** What an update may read besides its document. */
export interface UpdateContext extends ExpressionScope {
  readonly turns: Turns;
  readonly random: Random;
  /** Absent in a process without a limit of memory. */
  readonly decoding?: DecodingMemory | undefined;
  /** Takes the paths that are changed. Absent while the change log is off. */
  readonly trace?: UpdateTrace | undefined;
}

/** The work for one document, in visited bytes times the cost of each: some ten seconds. */
const UPDATE_WORK_MAX: number = 2 ** 32;
/** The heap that decoded values of one document may take: a byte of a document can decode to over a hundred. */
const UPDATE_DECODED_BYTES_MAX: number = 256 << 20;
/** Values of so few encoded bytes take a few megabytes at most when decoded, so their memory is not counted. */
const UNCOUNTED_BYTES_MAX: number = 32 << 10;
/** What a visit to one member or element counts as, besides its bytes. */
export const STEP_WORK = 64;

/** Values passed over between two looks at the clock. */
const SLICE_VALUES = 1024;

/** Counts the work of an update on one document, says when to pause, and ends it at its bounds. */
export class Effort {
  readonly context: UpdateContext;
  /** Whether decoded values are collated, which takes far longer than decoding them. */
  isCollated = false;
  #work = 0;
  #pauseAt: number = PAUSE_WORK;

  constructor(context: UpdateContext) {
    this.context = context;
  }

  /**
   * Counts work that is about to be done, and returns whether to yield `pause()` first.
   *
   * @throws {KvsError} `UPDATE_TOO_LARGE`.
   */
  isDue(work: number): boolean {
    this.#work += work;
    if (this.#work < this.#pauseAt) return false;
    if (this.#work > UPDATE_WORK_MAX) throw tooMuchWork();
    this.#pauseAt = this.#work + PAUSE_WORK;
    return true;
  }

  /** Whether the next `isDue` will ask for a pause. */
  get isPauseDue(): boolean {
    return this.#work >= this.#pauseAt;
  }

  /** Counts work in code that cannot pause. The next `isDue` takes it into account. */
  count(work: number): void {
    this.#work += work;
  }

  pause(): Promise<void> | undefined {
    return this.context.turns.wait();
  }

  /**
   * Moves a walk to its next member, and returns whether there is one. Where that is long work it returns `undefined`,
   * and `advanceInTurns` does the rest: `effort.advance(walk) ?? (yield* effort.advanceInTurns(walk))`.
   */
  advance(walk: MemberWalk): boolean | undefined {
    const from = walk.to;
    if (this.isDue(STEP_WORK)) return undefined;
    const found = walk.find(SLICE_VALUES);
    this.#work += Math.min(walk.to - from, 4 * SLICE_VALUES);
    return found === "more" ? undefined : found === "found";
  }

  *advanceInTurns(walk: MemberWalk): Steps<boolean> {
    for (;;) {
      yield this.pause();
      const found = this.advance(walk);
      if (found !== undefined) return found;
    }
  }

  /**
   * The exact value that is encoded in [from, to). Offsets cost less than a view: the first view of a short array moves
   * its bytes out of the engine's heap.
   *
   * @throws {KvsError} `UPDATE_TOO_LARGE`.
   */
  *decode(bytes: Uint8Array, from = 0, to: number = bytes.length): Steps<DocumentValue> {
    if (this.isDue(STEP_WORK + 4 * (this.isCollated ? COLLATION_COST : 1) * (to - from)))
      yield this.pause();
    if (isShortDocument(to - from, this.context.turns)) return decodeExactAt(bytes, from);
    const value = bytes.subarray(from, to);
    yield* this.checkDecodedSize([value]);
    const limits = { valuesMax: value.length };
    return (yield* awaited(decodeExactInTurns(value, limits, this.context.turns)))!;
  }

  /** As `decode`, for members that are held in memory together. */
  *decodeAll(
    members: readonly (readonly [string, Uint8Array])[],
  ): Steps<[string, DocumentValue][]> {
    yield* this.checkDecodedSize(members.map(([, bytes]) => bytes));
    const decoded: [string, DocumentValue][] = [];
    for (const [name, bytes] of members) decoded.push([name, yield* this.decode(bytes)]);
    return decoded;
  }

  /** @throws {KvsError} `UPDATE_TOO_LARGE` if these values, decoded together, would take too much memory. */
  *checkDecodedSize(values: readonly Uint8Array[]): Steps {
    if (values.reduce((sum, { length }) => sum + length, 0) <= UNCOUNTED_BYTES_MAX) return;
    let size = 0;
    for (const value of values) {
      if (this.isDue(STEP_WORK + value.length)) yield this.pause();
      size += yield* awaited(decodedSizeInTurns(value, this.context.turns));
    }
    const maxBytes = Math.min(
      UPDATE_DECODED_BYTES_MAX,
      this.context.decoding?.maxBytes ?? Infinity,
    );
    if (size <= maxBytes) return;
    throw updateError(
      "UPDATE_TOO_LARGE",
      Mongo.EXCEEDED_MEMORY_LIMIT,
      `the values that the update reads from one document need ${size} bytes of memory, but ` +
        `the limit is ${maxBytes}; use more specific paths, or split the document`,
    );
  }
}

function tooMuchWork(): Error {
  return updateError(
    "UPDATE_TOO_LARGE",
    Mongo.BAD_VALUE,
    "the update would take too long on one document, because it applies many paths or conditions to a long " +
      "array; split it into several updates",
  );
}
