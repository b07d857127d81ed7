/**
 * Validation by fields. A query gives the same answer as long as each document keeps the members that the query reads, so a
 * serializable transaction need not conflict with a write of the others.
 *
 * 1. Members are those of the top level: a dotted path reads all of the member that it begins with.
 * 2. They are compared as bytes and in their order, because an answer shows types, spellings and the order of members.
 * 3. Every query reads `_id`, whose type the key does not tell, and a document's place in the insertion order.
 * 4. A query reads the members of its indexes. They decide the order of ties, and what a hinted index leaves out.
 */
import { MemberWalk, compareBytes } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { Index } from "../indexes/index-kind.ts";
import { splitPath } from "../language/document-path.ts";
import { fieldsOf } from "../language/filter/filter-node.ts";
import { CONFLICT_TEST_BYTES_MAX } from "../language/filter/sliced-filter.ts";
import type { Projection } from "../language/projection/parse-projection.ts";
import { decodeDocumentRow, sequenceOf } from "../rows/rows.ts";
import type { QueryPlan } from "./query-plan.ts";

/** About what a name takes in a set, beside its characters. */
const NAME_BYTES = 48;

/** The members of its documents on which the answer of one query depends. It keeps no reference to the query. */
export class ReadFields {
  readonly #named: ReadonlySet<string>;
  /** Of an exclusion, which reads all other members, and those of these that are `#named`. */
  readonly #excluded: ReadonlySet<string> | undefined;
  #indexed: readonly Index["members"][] = [];

  private constructor(named: ReadonlySet<string>, excluded?: ReadonlySet<string>) {
    this.#named = named;
    this.#excluded = excluded;
  }

  /**
   * @param output What the caller of the query sees of each document: a projection, or some paths.
   * @returns `undefined` if the query may depend on every member.
   */
  static of(
    { filter, sort, indexSearch }: QueryPlan,
    output: Projection | readonly string[] | undefined,
  ): ReadFields | undefined {
    if (output === undefined || indexSearch !== undefined) return undefined;
    const filtered = fieldsOf(filter);
    if (filtered === "all") return undefined;
    const named = new Set(filtered).add("_id");
    for (const { path } of sort) named.add(path.names[0]!);
    if ("members" in output) return ReadFields.#ofProjection(output, named);
    for (const path of output) named.add(splitPath(path)[0]!);
    return new ReadFields(named);
  }

  static #ofProjection(projection: Projection, named: Set<string>): ReadFields | undefined {
    const { computed } = projection;
    if (computed?.reads === "all") return undefined;
    for (const name of computed?.reads ?? []) named.add(name);
    const { type, members } = computed?.selection ?? projection;
    if (type === "include") {
      for (const name of members.keys()) named.add(name);
      return new ReadFields(named);
    }
    const excluded = [...members.keys()].filter((name) => members.get(name) === "all");
    return excluded.length === 0 ? undefined : new ReadFields(named, new Set(excluded));
  }

  /** About the memory that it keeps. The members of indexes belong to the catalog. */
  get sizeBytes(): number {
    let bytes = 0;
    for (const name of this.#named) bytes += NAME_BYTES + 2 * name.length;
    for (const name of this.#excluded ?? []) bytes += NAME_BYTES + 2 * name.length;
    return bytes;
  }

  /** Rule 4. Name every index that the query may use before it reads any, and only fewer of them later. */
  dependOn(indexes: readonly Index[]): void {
    this.#indexed = indexes.map(({ members }) => members);
  }

  /** As `RowTest.differs`, for two rows of one document. */
  differs(before: Uint8Array, after: Uint8Array): boolean {
    if (Math.max(before.length, after.length) > CONFLICT_TEST_BYTES_MAX) return true;
    try {
      if (sequenceOf(before) !== sequenceOf(after)) return true;
      const [old, now] = [this.#membersOf(before), this.#membersOf(after)];
      if (old.length !== now.length) return true;
      return old.some((member, at) => compareBytes(member, now[at]!) !== 0);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return true;
    }
  }

  /** Views of the members that are read, each with its name. */
  #membersOf(row: Uint8Array): Uint8Array[] {
    const { data } = decodeDocumentRow(row);
    const members: Uint8Array[] = [];
    for (const walk = new MemberWalk(data); walk.find() === "found";) {
      if (this.#reads(walk.name())) members.push(data.subarray(walk.memberFrom, walk.to));
    }
    return members;
  }

  #reads(name: string): boolean {
    if (this.#named.has(name) || this.#excluded?.has(name) === false) return true;
    return this.#indexed.some((members) => members === "all" || members.has(name));
  }
}
