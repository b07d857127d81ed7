/**
 * Finds the edits between two encoded documents, as MongoDB 8.3 was seen to do for an update by a pipeline. It stores
 * such an update as a delta in BSON, and takes the new value whole wherever the delta would not be shorter:
 *
 *   object  { d: { name: false, … }, u: { name: value, … }, i: { name: value, … }, s<name>: delta, … }
 *   array   { a: true, l: new length, u<position>: value, s<position>: delta, … }
 *
 * So this computes the lengths of those deltas, and never builds them.
 */
import {
  type Turns,
  compareBytes,
  compareStrings,
  isEncodedArray,
  isEncodedObject,
  utf8Length,
} from "@kvs/codec/internal";
import { EMPTY_BYTES, MEMBER_BYTES, bsonBytes, membersOf } from "../../language/bson-bytes.ts";
import {
  Edit,
  type Edited,
  type EditedMembers,
  rankOf,
} from "../../language/update/update-trace.ts";

/** A value with more edits is taken whole, which bounds the memory of a comparison and the paths of an event. */
export const EDITS_MAX = 20_000;
/** In BSON: what surrounds the delta of a document. */
const ENVELOPE_BYTES = 15;

interface Delta {
  readonly edited: Edited;
  readonly bytes: number;
}

const REMOVAL: Delta = { edited: Edit.REMOVED, bytes: 1 };

/** @returns `undefined` if `mayReplace` is set, and the new document is no longer than the delta. */
export async function compareDocuments(
  before: Uint8Array,
  after: Uint8Array,
  { turns, mayReplace }: { readonly turns: Turns; readonly mayReplace: boolean },
): Promise<EditedMembers | undefined> {
  const delta = await new Comparison(turns).objects(before, after);
  if (delta === undefined) return undefined;
  const bytes = delta.bytes + ENVELOPE_BYTES;
  if (mayReplace && (await bsonBytes(after, turns, bytes)) <= bytes) return undefined;
  return delta.edited as EditedMembers;
}

class Comparison {
  readonly #turns: Turns;
  /** How many edits the deltas have that are found and not dropped. */
  #count = 0;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  /** Members keep their order and new ones come last. One that has moved counts as new, and so do all behind it. */
  async objects(before: Uint8Array, after: Uint8Array): Promise<Delta | undefined> {
    const [old, now] = [membersOf(before, this.#turns), membersOf(after, this.#turns)];
    // Those that are passed over before the new document ends, and those behind its end.
    const [passed, last] = [new Set<string>(), [] as string[]];
    const deltas: [string, Delta][] = [];
    let is = await now();
    for (let was = await old(); was !== undefined; was = await old()) {
      if (this.#count + passed.size + last.length > EDITS_MAX) return undefined;
      if (is === undefined) last.push(was[0]);
      else if (was[0] !== is[0]) passed.add(was[0]);
      else {
        const delta = await this.#values(was[1], is[1]);
        if (delta !== undefined) deltas.push([is[0], delta]);
        is = await now();
      }
    }
    for (; is !== undefined; is = await now()) {
      if (this.#count > EDITS_MAX) return undefined;
      passed.delete(is[0]);
      deltas.push([is[0], await this.#whole(is[1], Edit.ADDED)]);
    }
    const removed = [...last, ...[...passed].toSorted(compareStrings)];
    this.#count += removed.length;
    return objectDelta([...removed.map((name) => [name, REMOVAL] as const), ...deltas]);
  }

  async #arrays(before: Uint8Array, after: Uint8Array): Promise<Delta | undefined> {
    const [old, now] = [membersOf(before, this.#turns), membersOf(after, this.#turns)];
    const edits: [number, Edited][] = [];
    let bytes = EMPTY_BYTES + MEMBER_BYTES + 2;
    for (let is = await now(); is !== undefined; is = await now()) {
      if (this.#count > EDITS_MAX) return undefined;
      const was = await old();
      const delta = await (was ? this.#values(was[1], is[1]) : this.#whole(is[1], Edit.ADDED));
      if (delta === undefined) continue;
      edits.push([Number(is[0]), delta.edited]);
      bytes += MEMBER_BYTES + 1 + is[0].length + delta.bytes;
    }
    if ((await old()) === undefined) return { edited: edits, bytes };
    return { edited: { truncated: edits }, bytes: bytes + MEMBER_BYTES + 1 + 4 };
  }

  /** `undefined` if they are the same. */
  async #values(was: Uint8Array, is: Uint8Array): Promise<Delta | undefined> {
    if (was.length === is.length && compareBytes(was, is) === 0) return undefined;
    const count = this.#count;
    let delta: Delta | undefined;
    if (isEncodedObject(was) && isEncodedObject(is)) delta = await this.objects(was, is);
    else if (isEncodedArray(was) && isEncodedArray(is)) delta = await this.#arrays(was, is);
    if (delta && delta.bytes < (await bsonBytes(is, this.#turns, delta.bytes))) return delta;
    this.#count = count;
    return this.#whole(is, Edit.CHANGED);
  }

  async #whole(value: Uint8Array, edited: Edited): Promise<Delta> {
    this.#count++;
    return { edited, bytes: await bsonBytes(value, this.#turns) };
  }
}

function objectDelta(members: readonly (readonly [string, Delta])[]): Delta {
  const sections = new Set<Edited>();
  let bytes = EMPTY_BYTES;
  for (const [name, { edited, bytes: valueBytes }] of members) {
    if (typeof edited === "number") sections.add(edited);
    else bytes++; // the "s" before its name
    bytes += MEMBER_BYTES + utf8Length(name) + valueBytes;
  }
  const edited = members
    .map(([name, delta]) => [name, delta.edited] as const)
    .toSorted(([, left], [, right]) => rankOf(left) - rankOf(right));
  return { edited, bytes: bytes + sections.size * (MEMBER_BYTES + 1 + EMPTY_BYTES) };
}
