/**
 * Compares two versions of a document on their stored bytes, so that an update derives only the index entries that may change.
 *
 *   before   { a: [1, 2, 3, 4], b: 0 }       narrowed to   { a: [1, 3], b: 0 }
 *   after    { a: [1, 2, 4, 5], b: 0 }                     { a: [1, 5], b: 0 }
 *
 * 1. Whatever narrowing drops gives the same entries in both versions. So every entry that the update adds or removes is also
 *    added or removed between the narrowed versions.
 * 2. The reverse does not hold, because a dropped element may share its key with a changed one, as 1 and 1.0 do. Writing such an
 *    entry again is harmless. Before an entry is removed, it has to be looked for in `Narrowed.unabridged`.
 * 3. A narrowed array or object keeps one element or member that both versions have, because an empty one has its own entry.
 */
import {
  type MemberNames,
  MemberWalk,
  SHAPE_OF,
  Shape,
  type Turns,
  isEncodedArray,
  isEncodedObject,
  isSameRange,
  joinMembers,
  readLength,
  tokenEnd,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type Versions, changedElements } from "./changed-elements.ts";
import { DOCUMENT_ENTRIES_MAX } from "./index-keys.ts";
import type { EntrySources, Index, PathTree } from "./index-kind.ts";

/** An object with more members is not compared. Each listed member takes some 300 bytes that no memory limit counts. */
export const COMPARED_MEMBERS_MAX = 10_000;
/** Deriving the entries of a shorter value costs less than narrowing it. */
const NARROWED_BYTES_MIN = 128;
/** Each level of objects reads its contents once more, so deeper ones are kept whole. */
const NARROWED_DEPTH_MAX = 16;
/** Values passed over, and bytes compared, between two looks at the clock. */
const SLICE_VALUES = 4096;
const SLICE_BYTES: number = 32 << 10;
/** What a member counts as, besides its bytes. */
const STEP_BYTES = 64;

/** Two versions of a document without what they have in common. Each keeps the `_id` if the original has it. */
export interface Narrowed extends Versions {
  /** Makes the new version with all elements of its changed arrays. Undefined if no element was dropped. */
  readonly unabridged: (() => Uint8Array) | undefined;
}

/** A member of at least one of two objects. */
interface MemberPair {
  readonly name: string;
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
  readonly isSame: boolean;
}

/** The members of two objects, those of the old one first. */
interface MemberPairs {
  readonly pairs: readonly MemberPair[];
  readonly isReordered: boolean;
}

/** The difference that one update makes to the indexed members of one document. Call `compare` first. */
export class DocumentDifference {
  readonly #versions: Versions;
  readonly #turns: Turns;
  /** Undefined if the document has too many members to compare. */
  #members: MemberPairs | undefined;
  #unpausedBytes = 0;
  #hasDroppedElements = false;

  constructor(before: Uint8Array, after: Uint8Array, turns: Turns) {
    this.#versions = { before, after };
    this.#turns = turns;
  }

  /** @param names The members that the indexes read. */
  *compare(names: MemberNames | "all"): Steps {
    this.#members = yield* this.#pair(this.#versions, names === "all" ? undefined : names);
  }

  /** False if the members that an index reads have the same bytes in the same order, so that its entries stay. */
  affects(index: Index): boolean {
    if (this.#members === undefined || this.#members.isReordered) return true;
    return this.#members.pairs.some(({ name, isSame }) => !isSame && reads(index, name));
  }

  /** The versions to derive the entries of an index from. Undefined if they have to be derived from the whole document. */
  *narrow(index: Index, hasId: boolean): Steps<Narrowed | undefined> {
    const { sources } = index;
    // A document that a build has not reached may be one that the index cannot hold.
    if (sources === undefined || index.state !== "ready") return undefined;
    const read = this.#members?.pairs.filter(({ name }) => reads(index, name)) ?? [];
    if (bytesBefore(read) < NARROWED_BYTES_MIN) return undefined;
    const isWhole = ({ name }: MemberPair): boolean => sources.wholeMembers.has(name);
    const others = read.filter(({ name }) => name !== "_id");
    const fixed = [...(hasId ? [firstMember(this.#versions)] : []), ...others.filter(isWhole)];
    if (!fixed.every(({ isSame }) => isSame)) return undefined;
    if (yield* this.#mayExceedLimit(read, sources)) return undefined;
    const needed = others.filter(
      (pair) => !isWhole(pair) && !(pair.isSame && sources.paths === "each"),
    );
    return yield* this.#narrowDocument(fixed, needed, sources);
  }

  *#narrowDocument(
    fixed: readonly MemberPair[],
    needed: readonly MemberPair[],
    { paths }: EntrySources,
  ): Steps<Narrowed | undefined> {
    this.#hasDroppedElements = false;
    const narrowed = yield* this.#narrowMembers(needed, paths, 1);
    if (narrowed === undefined) return undefined;
    const unabridged = (): Uint8Array => joined([...fixed, ...needed], "after");
    return {
      ...joinedVersions([...fixed, ...narrowed]),
      unabridged: this.#hasDroppedElements ? unabridged : undefined,
    };
  }

  /** Whether the new version could have more than `DOCUMENT_ENTRIES_MAX` entries, which only deriving all of them would notice. */
  *#mayExceedLimit(members: readonly MemberPair[], { paths }: EntrySources): Steps<boolean> {
    if (this.#versions.after.length <= DOCUMENT_ENTRIES_MAX) return false;
    let count = members.length;
    for (const { after } of members) {
      if (after === undefined) continue;
      const cursor = { at: 0 };
      while (cursor.at < after.length) {
        const from = cursor.at;
        count += countSlice(after, cursor, paths === "each");
        if (this.#isDue(cursor.at - from)) yield this.#turns.wait();
      }
    }
    return count > DOCUMENT_ENTRIES_MAX;
  }

  /** Narrows the changed members. Undefined if an entry combines them, because then each change affects all entries. */
  *#narrowMembers(
    members: readonly MemberPair[],
    paths: EntrySources["paths"],
    depth: number,
  ): Steps<MemberPair[] | undefined> {
    if (paths !== "each" && members.filter(({ isSame }) => !isSame).length > 1) return undefined;
    const narrowed: MemberPair[] = [];
    for (const member of members) {
      const { name, before, after, isSame } = member;
      const below = paths === "each" ? paths : paths.get(name)!;
      const versions =
        isSame || before === undefined || after === undefined
          ? undefined
          : yield* this.#narrowValue({ before, after }, below, depth);
      narrowed.push({ ...member, ...versions });
    }
    return narrowed;
  }

  /** Undefined if both values stay whole. */
  *#narrowValue(
    versions: Versions,
    paths: PathTree | "end" | "each",
    depth: number,
  ): Steps<Versions | undefined> {
    const { before, after } = versions;
    if (before.length < NARROWED_BYTES_MIN || depth > NARROWED_DEPTH_MAX) return undefined;
    if (isEncodedArray(before) && isEncodedArray(after)) return yield* this.#narrowArray(versions);
    if (paths === "end" || !isEncodedObject(before) || !isEncodedObject(after)) return undefined;
    return yield* this.#narrowObject(versions, paths, depth);
  }

  *#narrowObject(
    versions: Versions,
    paths: EntrySources["paths"],
    depth: number,
  ): Steps<Versions | undefined> {
    const { before, after } = versions;
    const pairs = (yield* this.#pair(versions))?.pairs;
    if (pairs === undefined) return undefined;
    const common = pairs.find(({ isSame }) => isSame);
    const needed = pairs.filter((pair) =>
      paths === "each" ? !pair.isSame || pair === common : paths.has(pair.name),
    );
    const narrowed = yield* this.#narrowMembers(needed, paths, depth + 1);
    if (this.#isDue(before.length + after.length)) yield this.#turns.wait();
    return narrowed && joinedVersions(narrowed);
  }

  *#narrowArray(versions: Versions): Steps<Versions | undefined> {
    // The limit of entries bounds the memory of the comparison. An array that no path enters may exceed it.
    if (readLength(versions.before, 0) > DOCUMENT_ENTRIES_MAX) return undefined;
    const changed = yield* changedElements(versions, this.#turns);
    this.#hasDroppedElements ||= changed !== undefined;
    return changed;
  }

  /** Pairs the members of two objects by name. Undefined if there are too many. */
  *#pair({ before, after }: Versions, names?: MemberNames): Steps<MemberPairs | undefined> {
    const count = Math.max(readLength(before, 0), readLength(after, 0));
    if ((names?.count ?? count) > COMPARED_MEMBERS_MAX) return undefined;
    const old = yield* this.#list(before, names);
    const fresh = yield* this.#list(after, names);
    const pairs: MemberPair[] = [];
    for (const [name, value] of old) {
      const other = fresh.get(name);
      pairs.push({ name, before: value, after: other, isSame: isSameValue(value, other) });
    }
    const inBoth = pairs.filter((pair) => pair.after !== undefined);
    let place = 0;
    let isReordered = false;
    for (const [name, value] of fresh) {
      if (!old.has(name)) pairs.push({ name, before: undefined, after: value, isSame: false });
      else if (inBoth[place++]!.name !== name) isReordered = true;
    }
    return { pairs, isReordered };
  }

  *#list(object: Uint8Array, names: MemberNames | undefined): Steps<Map<string, Uint8Array>> {
    const members = new Map<string, Uint8Array>();
    const walk = new MemberWalk(object, names);
    const count = names?.count ?? walk.count;
    while (members.size < count && (advance(walk) ?? (yield* this.#advance(walk)))) {
      members.set(walk.name(), object.subarray(walk.from, walk.to));
      if (this.#isDue(walk.to - walk.memberFrom)) yield this.#turns.wait();
    }
    return members;
  }

  /** Finishes what `advance` has begun. */
  *#advance(walk: MemberWalk): Steps<boolean> {
    for (;;) {
      yield this.#turns.wait();
      const isFound = advance(walk);
      if (isFound !== undefined) return isFound;
    }
  }

  #isDue(bytes: number): boolean {
    this.#unpausedBytes += STEP_BYTES + bytes;
    if (this.#unpausedBytes < SLICE_BYTES) return false;
    this.#unpausedBytes = 0;
    return true;
  }
}

/** Moves to the next member, and returns whether there is one. Undefined if it is time for a pause first. */
function advance(walk: MemberWalk): boolean | undefined {
  const found = walk.find(SLICE_VALUES);
  return found === "more" ? undefined : found === "found";
}

function reads({ members }: Index, name: string): boolean {
  return members === "all" || members.has(name);
}

function bytesBefore(members: readonly MemberPair[]): number {
  return members.reduce((sum, { before }) => sum + (before?.length ?? 0), 0);
}

function isSameValue(left: Uint8Array, right: Uint8Array | undefined): boolean {
  return left.length === right?.length && isSameRange(left, 0, right, 0, left.length);
}

/** The `_id` of a document that is stored with it. */
function firstMember({ before, after }: Versions): MemberPair {
  const [old, fresh] = [before, after].map((bytes) => {
    const walk = new MemberWalk(bytes);
    walk.find();
    return bytes.subarray(walk.from, walk.to);
  });
  return { name: "_id", before: old, after: fresh, isSame: isSameValue(old!, fresh) };
}

function joined(members: readonly MemberPair[], version: keyof Versions): Uint8Array {
  return joinMembers(members.map((member) => [member.name, member[version]]));
}

function joinedVersions(members: readonly MemberPair[]): Versions {
  return { before: joined(members, "before"), after: joined(members, "after") };
}

/** Moves the cursor over some values, and adds up the lengths of the arrays among them, and of the objects if asked. */
function countSlice(bytes: Uint8Array, cursor: { at: number }, countsMembers: boolean): number {
  let { at } = cursor;
  let count = 0;
  for (let left = SLICE_VALUES; left > 0 && at < bytes.length; left--) {
    const shape = SHAPE_OF[bytes[at]!];
    if (shape === Shape.ARRAY || (countsMembers && shape === Shape.MAP))
      count += readLength(bytes, at);
    at = tokenEnd(bytes, at);
  }
  cursor.at = at;
  return count;
}
