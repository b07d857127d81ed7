import { MemberWalk, isEncodedArray, isEncodedObject } from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Collation } from "../collation/collation.ts";
import { indexOfName } from "../document-path.ts";
import { type FilterNode } from "../filter/filter-node.ts";
import {
  type ArrayPath,
  type Candidate,
  type FoundArray,
  PositionFinder,
} from "../filter/matching-index.ts";
import { type Effort, STEP_WORK } from "./effort.ts";
import { ElementCondition } from "./element-test.ts";

/** As `PositionFinder`, in an encoded document. It reads an array only as far as the element that matches. */
export class StoredPositions {
  readonly #finder: PositionFinder;
  readonly #conditions = new Map<FilterNode, ElementCondition>();

  constructor(filter: FilterNode, collation: Collation | undefined) {
    this.#finder = new PositionFinder(filter, collation);
  }

  /** The position of `$` behind each of the paths. */
  *find(
    effort: Effort,
    document: Uint8Array,
    paths: Iterable<string>,
  ): Steps<ReadonlyMap<string, number | undefined>> {
    const arrays: FoundArray<number>[] = [];
    for (const path of this.#finder.paths) arrays.push(yield* firstArray(effort, document, path));
    const positions = new Map<string, number | undefined>();
    for (const path of paths) {
      if (effort.isDue(4 * STEP_WORK * arrays.length)) yield effort.pause();
      let position: number | undefined;
      for (const candidate of this.#finder.candidatesAmong(arrays, path))
        position ??= yield* this.#firstMatch(effort, document, candidate);
      positions.set(path, position);
    }
    return positions;
  }

  *#firstMatch(
    effort: Effort,
    document: Uint8Array,
    { array, question, subject }: Candidate<number>,
  ): Steps<number | undefined> {
    const test =
      this.#conditions.get(question) ??
      new ElementCondition(question, this.#finder.collation, { type: subject });
    this.#conditions.set(question, test);
    const walk = new MemberWalk(document, undefined, array);
    for (let at = 0; effort.advance(walk) ?? (yield* effort.advanceInTurns(walk)); at++) {
      const { from, to } = walk;
      const holds =
        test.tryAt(effort, document, from, to) ??
        (yield* test.holds(effort, document.subarray(from, to)));
      if (holds) return at;
    }
    return undefined;
  }
}

/** As `firstArray` in matching-index.ts. The array is given by its offset. */
function* firstArray(
  effort: Effort,
  document: Uint8Array,
  { names, indexesEnd }: ArrayPath,
): Steps<FoundArray<number>> {
  let at = 0;
  let depth = 0;
  for (; depth < names.length; depth++) {
    const name = names[depth]!;
    const isIndex = isEncodedArray(document, at) && indexOfName(name) >= 0 && depth < indexesEnd;
    if (!isIndex && !isEncodedObject(document, at)) break;
    const next = yield* offsetOf(effort, document, at, isIndex ? indexOfName(name) : name);
    if (next === undefined) return { array: undefined, depth };
    at = next;
  }
  return { array: isEncodedArray(document, at) ? at : undefined, depth };
}

/** Where a member or an element of the value at `from` begins. It does not pass over that member, which may be long. */
function* offsetOf(
  effort: Effort,
  document: Uint8Array,
  from: number,
  wanted: string | number,
): Steps<number | undefined> {
  const walk = new MemberWalk(document, undefined, from);
  for (let position = 0; position < walk.count; position++) {
    if (effort.isDue(STEP_WORK)) yield effort.pause();
    const isPassed = walk.find(1) === "found";
    if (wanted === (typeof wanted === "number" ? position : walk.name())) return walk.from;
    if (!isPassed && effort.advance(walk) === undefined) yield* effort.advanceInTurns(walk);
  }
  return undefined;
}
