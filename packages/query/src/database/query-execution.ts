import {
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  type Turns,
  decodeMembers,
  decodeMembersInTurns,
  decodeObjectInto,
  decodedSizeInTurns,
} from "@kvs/codec";
import { KvsError, type TurnBudget, assert } from "@kvs/env";
import {
  Encoded,
  FIND_QUERY,
  type FindQuery,
  checkInteger,
  decodeQueryInTurns,
} from "@kvs/protocol";
import { parsePath } from "../document-path.ts";
import { PAUSE_WORK } from "../element-stack.ts";
import { type UnindexedFilter, compileUnindexed } from "../filter/compile-filter.ts";
import { type FilterNode, type ValueTest } from "../filter/filter-node.ts";
import { parseFilterDeferring } from "../filter/parse-filter.ts";
import { AT_ONCE_WORK_MAX, SlicedFilter, costOf } from "../filter/sliced-filter.ts";
import { type Projection, parseProjection } from "../projection/parse-projection.ts";
import { ExternalSorter, type SortSpace } from "../sort/external-sorter.ts";
import { type SortKey, sortKeyInTurns, sortKeyOf } from "../sort/sort-key.ts";
import { type SortSpec, parseSort } from "../sort/sort-spec.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";

/** Where a query finds its documents. */
export interface DocumentSource {
  readonly turns: TurnBudget;
  readonly sortSpace: SortSpace;
  byId(id: string): Promise<StoredDocument | undefined>;
  /** All of them, in the order of their ids, as of one moment, some at a time. */
  walk(): AsyncGenerator<readonly StoredDocument[], void, undefined>;
}

/** A document that matches, with what was decoded of it on the way. */
export interface Match {
  readonly document: StoredDocument;
  /** The members that the filter and the sort ask for, or all of them. */
  readonly members: DocumentObject;
  readonly isWhole: boolean;
  /** Of a long document in a sort: its key. Its members are not kept. */
  readonly key?: SortKey | undefined;
}

/**
 * One execution of a query: filters, sorts and cuts. Documents stay as they are stored; only the members that
 * the filter and the sort ask for are decoded, and those of a long document over several turns.
 *
 * 1. A query that was given up ends at its next pause, `CANCELED`: some milliseconds later.
 * 2. What it holds is given back when its generator ends, however that is.
 */
export class QueryExecution implements Turns {
  /** A query that came encoded is planned when it begins. */
  #plan: QueryPlan | Encoded;
  readonly #source: DocumentSource;
  readonly #decodesMatches: boolean;
  #sliced: SlicedFilter | undefined;
  #isCanceled = false;
  #isSorting = false;
  /** Work since the latest pause. */
  #unpaused = 0;
  /** Of the documents that a sort holds decoded. */
  #wholeBytes = 0;
  #tested = 0;
  #matched = 0;

  /**
   * @param decodesMatches Whether the caller decodes what is found: where most documents match, they are
   *   then decoded as a whole at once.
   * @throws {KvsError} `QUERY_…`, `BAD_OPTION`.
   */
  constructor(query: FindQuery | Encoded, source: DocumentSource, decodesMatches: boolean) {
    this.#plan = query instanceof Encoded ? query : planOf(query);
    this.#source = source;
    this.#decodesMatches = decodesMatches;
  }

  get plan(): QueryPlan {
    assert(!(this.#plan instanceof Encoded), "a query that has begun has a plan");
    return this.#plan;
  }

  /** Nobody waits for it any more. */
  cancel(): void {
    this.#isCanceled = true;
  }

  /** Lets others have their turn. @throws {KvsError} `CANCELED`. */
  wait(): Promise<void> | undefined {
    if (this.#isCanceled) throw canceled();
    this.#unpaused = 0;
    return this.#source.turns.wait();
  }

  /** What the query finds, some at a time. */
  async *found(): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    if (this.#plan instanceof Encoded) await this.#planInTurns(this.#plan);
    if (this.plan.limit <= 0) {
      await this.#index();
      return;
    }
    if (this.plan.sort.length > 0) {
      yield* this.#sorted();
      return;
    }
    for await (const matches of this.#cut()) {
      yield matches.map(({ document, members, isWhole }) =>
        isWhole ? { ...document, whole: members } : document,
      );
    }
  }

  async count(): Promise<number> {
    if (this.#plan instanceof Encoded) await this.#planInTurns(this.#plan);
    let count = 0;
    for await (const matches of this.#cut()) count += matches.length;
    return count;
  }

  async #planInTurns({ bytes }: Encoded): Promise<void> {
    const query = await decodeQueryInTurns(bytes, this);
    await this.wait();
    this.#plan = planOf(query);
  }

  async *#cut(): AsyncGenerator<readonly Match[], void, undefined> {
    let toSkip = this.plan.skip;
    let left = this.plan.limit;
    if (left <= 0) {
      await this.#index();
      return;
    }
    for await (const matches of this.#matching()) {
      const kept = matches.slice(toSkip, toSkip + left);
      toSkip = Math.max(0, toSkip - matches.length);
      left -= kept.length;
      if (kept.length > 0) yield kept;
      if (left <= 0) return;
    }
  }

  async *#sorted(): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const { sort, skip, limit } = this.plan;
    const space = this.#source.sortSpace;
    this.#isSorting = true;
    const sorter = new ExternalSorter({
      sort,
      skip,
      limit,
      space,
      turns: this,
      isSelective: this.plan.testCost > 0,
    });
    // Only this generator knows it, so it is lost when the generator is.
    const owner = { sorter };
    space.whenLost?.(owner, () => void sorter.close().catch(() => undefined));
    try {
      for await (const matches of this.#matching()) {
        for (const { document, members, isWhole, key } of matches) {
          const held = isWhole ? { ...document, whole: members } : document;
          const spilled = sorter.add(held, key ?? sortKeyOf(members, sort));
          if (spilled !== undefined) await spilled;
        }
      }
      yield* sorter.sorted();
    } finally {
      await owner.sorter.close();
    }
  }

  async *#matching(): AsyncGenerator<readonly Match[], void, undefined> {
    const { id } = this.plan;
    if (id !== undefined) {
      const document = await this.#source.byId(id);
      if (document !== undefined) yield await this.#test([document]);
    } else {
      for await (const documents of this.#source.walk()) yield await this.#test(documents);
    }
    if (this.plan.lists.length > 0) await this.#index();
  }

  /** Also where no document is tested: an invalid regular expression is an error whatever the collection holds. */
  async #index(): Promise<void> {
    const { plan } = this;
    if (plan.lists.length === 0) return;
    for (const list of plan.lists) await list.indexInTurns(this);
    this.#plan = { ...plan, lists: [], testCost: costOf(plan.filter, plan.lists) };
  }

  async #test(documents: readonly StoredDocument[]): Promise<Match[]> {
    // Not before the walk has begun: a query sees the moment of its start.
    if (this.plan.lists.length > 0) await this.#index();
    const { names, testCost } = this.plan;
    const found: Match[] = [];
    for (const document of documents) {
      const { data } = document;
      const isShort = data.length <= SHORT_DOCUMENT_BYTES;
      let work = bytesOf(document) * testCost;
      if (isShort && work > AT_ONCE_WORK_MAX) work = testedBytesOf(document, names) * testCost;
      const match =
        isShort && work <= AT_ONCE_WORK_MAX
          ? this.#testShort(document)
          : await this.#testLong(document);
      if (match !== undefined) found.push(match);
      if (names.count > 0) this.#note(match !== undefined);
      this.#unpaused += data.length + work;
      if (this.#unpaused >= PAUSE_WORK) await this.wait();
    }
    return found;
  }

  #testShort(document: StoredDocument): Match | undefined {
    const { matches, names } = this.plan;
    const { id, data } = document;
    const isWhole = this.#decodesMatches && this.#isWorthWhole(data.length);
    const head: Record<string, DocumentValue> = { _id: id };
    const members = isWhole ? decodeObjectInto(data, head) : decodeMembers(data, names, head);
    return matches(members) ? { document, members, isWhole } : undefined;
  }

  /** The document counts meanwhile: the memory that was taken to read it is given back after a few turns. */
  async #testLong(document: StoredDocument): Promise<Match | undefined> {
    const { memory } = this.#source.sortSpace;
    const bytes = DOCUMENT_COPIES * document.data.length;
    memory.charge(bytes);
    try {
      return await this.#testInTurns(document);
    } finally {
      memory.give(bytes);
    }
  }

  async #testInTurns(document: StoredDocument): Promise<Match | undefined> {
    const { names, sort } = this.plan;
    const { id, data } = document;
    const values: Uint8Array[] = [];
    const walk = new MemberWalk(data, names);
    const isBounded = this.#source.sortSpace.decoding !== undefined;
    for (
      let left = isBounded ? names.count : 0;
      left > 0 && (await walk.findInTurns(this));
      left--
    ) {
      values.push(data.subarray(walk.from, walk.to));
    }
    return this.withDecoded(values, async () => {
      const members = await decodeMembersInTurns(data, names, this, { _id: id });
      if (!(await this.#matches(members, bytesOf(document)))) return undefined;
      const key = this.#isSorting ? await sortKeyInTurns(members, sort, this) : undefined;
      return { document, members: {}, isWhole: false, key };
    });
  }

  #matches(members: DocumentObject, bytes: number): boolean | Promise<boolean> {
    const { filter, matches, testCost } = this.plan;
    if (bytes * testCost <= AT_ONCE_WORK_MAX) return matches(members);
    this.#sliced ??= new SlicedFilter(this);
    return this.#sliced.matches(filter, members, bytes);
  }

  /** Runs `body`, which decodes these values, once there is memory for them. @throws {KvsError} `MEMORY_LIMIT`. */
  async withDecoded<T>(values: readonly Uint8Array[], body: () => Promise<T>): Promise<T> {
    const { decoding } = this.#source.sortSpace;
    if (decoding === undefined) return body();
    let bytes = 0;
    for (const value of values) bytes += await decodedSizeInTurns(value, this);
    return decoding.run(bytes, body);
  }

  /**
   * Whether to decode a document at once that is probably given out. A sort holds those few that take little
   * memory decoded; with a limit it gives out hardly any.
   */
  #isWorthWhole(bytes: number): boolean {
    if (this.plan.sort.length === 0) return this.#matched * 2 > this.#tested;
    if (this.plan.limit !== Infinity || this.#wholeBytes > WHOLE_BYTES_MAX) return false;
    this.#wholeBytes += bytes;
    return true;
  }

  /** What was long ago does not count. */
  #note(isMatch: boolean): void {
    if (++this.#tested > 64) {
      this.#tested /= 2;
      this.#matched /= 2;
    }
    if (isMatch) this.#matched++;
  }
}

/** What a long document takes while it is tested, in its own length: a walk holds it twice, and leaves as much garbage. */
const DOCUMENT_COPIES = 4;
/** Encoded bytes of documents that a sort holds decoded: some 40 MB of memory. */
const WHOLE_BYTES_MAX: number = 4 << 20;

export interface QueryPlan extends UnindexedFilter {
  /** Members that filter and sort look at, without `_id`. */
  readonly names: MemberNames;
  readonly filter: FilterNode;
  readonly testCost: number;
  /** The only `_id` that can match, if the filter names one. */
  readonly id: string | undefined;
  /** Empty if the documents come in that order. */
  readonly sort: SortSpec;
  readonly skip: number;
  readonly limit: number;
  readonly projection: Projection | undefined;
}

function planOf(query: FindQuery): QueryPlan {
  const { filter, sort, skip, limit, projection } = FIND_QUERY.read(query);
  const parsed = parseFilterDeferring(filter ?? {});
  const order = parseSort(sort ?? {});
  const names = new Set(order.map(({ path }) => path.names[0]!));
  const nested = new Set(order.flatMap(({ path }) => path.names.slice(1)));
  addNames(parsed, names, nested);
  names.delete("_id");
  const { matches, lists } = compileUnindexed(parsed);
  return {
    matches,
    lists,
    names: new MemberNames(names, nested),
    filter: parsed,
    testCost: costOf(parsed, lists),
    id: idIn(filter ?? {}),
    sort: isStoredOrder(order) ? [] : order,
    skip: countOf("skip", skip, 0),
    limit: countOf("limit", limit, Number.POSITIVE_INFINITY),
    projection: projection === undefined ? undefined : parseProjection(projection),
  };
}

/** Adds the names of the members that a filter looks at, and the names that it reads within them. */
function addNames(part: FilterNode | ValueTest, names: Set<string>, nested: Set<string>): void {
  if (part.type === "field") {
    for (const [at, name] of parsePath(part.path).names.entries())
      (at === 0 ? names : nested).add(name);
  }
  if ("test" in part) addNames(part.test, nested, nested);
  else if ("filter" in part) addNames(part.filter, names, nested);
  else if ("filters" in part) for (const filter of part.filters) addNames(filter, names, nested);
}

function bytesOf({ id, data }: StoredDocument): number {
  return id.length + data.length;
}

/** As `bytesOf`, of only the members with these names. It takes a walk through the document. */
function testedBytesOf({ id, data }: StoredDocument, names: MemberNames): number {
  const walk = new MemberWalk(data, names);
  let bytes = id.length;
  for (let left = names.count; left > 0 && walk.find() === "found"; left--) {
    bytes += walk.to - walk.from;
  }
  return bytes;
}

/** Ids are different, and documents are walked in their order: whatever follows decides nothing. */
function isStoredOrder([first]: SortSpec): boolean {
  return first?.path.text === "_id" && first.direction === 1;
}

function idIn(filter: object): string | undefined {
  if (!Object.hasOwn(filter, "_id")) return undefined;
  const { _id } = filter as { readonly _id?: unknown };
  return typeof _id === "string" ? _id : undefined;
}

function countOf(name: string, value: number | undefined, absent: number): number {
  checkInteger(name, value, 0);
  return value ?? absent;
}

function canceled(): KvsError<"CANCELED"> {
  return new KvsError("CANCELED", "the query was given up", { outcome: "none" });
}
