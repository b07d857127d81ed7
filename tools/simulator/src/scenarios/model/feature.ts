/** What a feature of the database adds to the model. Each is a file in `features`, and a line in `features.ts`. */
import { type Random } from "@kvs/env";
import {
  type CreateCollectionOptions,
  type IndexFields,
  type IndexOptions,
  type KeyValue,
  type ReadOptions,
} from "@kvs/protocol";
import { type Documents } from "../documents/workloads/collections.ts";
import type { Draft, State } from "./state.ts";
import type { Turn } from "./turn.ts";
import { type Doc, type Fields } from "./values.ts";

export interface Feature {
  readonly name: string;
  /** Whether a collection of this kind can have it. Default: all can. */
  fits?(kind: CollectionKind): boolean;
  /** The features that a collection must have beside it. They stand before it in `FEATURES`. */
  readonly requires?: readonly Feature[];
  /** Whether every collection that it fits has it. */
  readonly isImplied?: boolean;
  /** The fields that it adds to documents. Inserts and updates draw them, and `undefined` leaves one out. */
  readonly fields?: Readonly<Record<string, (draw: Draw) => unknown>>;
  /** The paths that filters compare with stored values. */
  readonly paths?: readonly string[];
  /** Further conditions for the filters of all reads and writes. `matches` in filters.ts must know their operators. */
  readonly conditions?: readonly ((draw: Draw) => Fields)[];
  /** Draws the indexes of a new collection. */
  indexes?(random: Random, kind: CollectionKind): readonly Index[];
  readonly writes?: readonly WriteKind[];
  readonly reads?: readonly ReadKind[];
  readonly steps?: readonly StepKind[];
  /** Runs once for each subject, when the faults have ended. */
  audit?(turn: Turn): Promise<void>;
}

/** A kind of collection, with the options that were drawn for one. */
export interface CollectionKind {
  readonly name: string;
  readonly options: CreateCollectionOptions;
  /** A JSON Schema that refuses what `VALID` in state.ts does not match. */
  readonly schema?: object;
  /** Whether several owners write to it at once, each to documents of its own. */
  readonly isCrowded?: boolean;
}

/** All that stays the same in the life of a subject. */
export interface Setup {
  /** Of the collection. */
  readonly name: string;
  /** Tells the subject from all others of its database. */
  readonly number: number;
  /** Whether it lies in the second database, where it has the setup of its twin in the first, and other documents. */
  readonly isElsewhere: boolean;
  readonly kind: CollectionKind;
  readonly features: readonly Feature[];
  readonly indexes: readonly Index[];
  /** What every document has and every filter asks for: the owner in a crowded collection, and otherwise nothing. */
  readonly scope: Fields;
  /** The share of fields that documents leave out. With 0, the columns of a time series have no gaps. */
  readonly missingShare: number;
  /** Deletes become frequent above this number of documents. */
  readonly size: number;
  /** Whether no other workload of the run has keys, so that a scan of all keys is short. */
  readonly isEmbedded: boolean;
}

export interface Index {
  readonly name: string;
  readonly fields: IndexFields;
  readonly options?: IndexOptions;
  /** True if it is made with its collection and stays. Any other is built and dropped while clients write. */
  readonly isFixed: boolean;
  /** The options of another definition, which may replace this one while searches go on. */
  readonly otherOptions?: IndexOptions;
  /** Whether `find` may name it as a hint, whatever the filter. */
  readonly takesHints?: boolean;
  /** Whether a sparse or partial index has a document. Default: it has all. */
  holds?(document: Doc): boolean;
  /** The keys of a document that it holds, if it is unique. */
  uniqueKeys?(document: Doc): readonly string[];
  /** Whether it refuses a document with `INDEX_BAD_DOCUMENT`. Only a fixed index may. */
  refuses?(document: Doc): boolean;
}

/** What a request is drawn from. */
export interface Draw {
  readonly random: Random;
  readonly setup: Setup;
  readonly state: State;
  /** Those of `state`, in the order of their insertion. */
  readonly documents: readonly Doc[];
  /** The filter that `drawFilter` returns, so that requests of different kinds can share one. */
  readonly filter?: Fields;
}

/** Where a request goes: a database, a transaction or the past. */
export interface Place {
  readonly setup: Setup;
  readonly collection: Documents;
  readonly kv: KeyValue;
  readonly options: ReadOptions;
}

export interface WriteKind {
  readonly name: string;
  readonly weight: number;
  /** @returns `undefined` if this collection, or this state, does not allow it. */
  draw(draw: Draw, isInTransaction: boolean): Write | undefined;
}

export interface Write {
  /** For the report of a failure. */
  readonly request: unknown;
  /** Whether it takes several commits, between which each document is as before or as after. */
  readonly isPartial?: boolean;
  /** Changes the draft as the call must change the database, and returns the answer. */
  apply(draft: Draft): unknown;
  call(place: Place): Promise<unknown>;
}

/** What an answer is judged by. */
export interface View extends Omit<Draw, "random"> {
  /** Whether scores that depend on statistics of the whole collection can be worked out from `documents`. */
  readonly hasStatistics: boolean;
}

export interface ReadKind<Request = Fields, Answer = unknown> {
  readonly name: string;
  readonly weight: number;
  /** How each respect of a request is drawn. Requests that differ in one of them are asked in turn, to mislead caches. */
  readonly respects: { readonly [Name in keyof Request]-?: (draw: Draw) => Request[Name] };
  /** The indexes that it needs. It may be refused while one of them that is not fixed is missing. */
  needs?(request: Request, setup: Setup): readonly (string | undefined)[];
  ask(place: Place, request: Request): Promise<Answer>;
  /** @returns What is wrong with the answer. */
  judge(answer: Answer, request: Request, view: View): string | undefined;
}

/** Checks the types of a kind of read, and then forgets them, so that it fits into a list. */
export function readKind<Request, Answer>(kind: ReadKind<Request, Answer>): ReadKind {
  return kind as unknown as ReadKind;
}

/** Several requests that belong together, such as a transaction, or a live query with the writes that it follows. */
export interface StepKind {
  readonly name: string;
  readonly weight: number;
  /** Whether it concerns the whole server, so that a tenant leaves it out. */
  readonly isServerWide?: boolean;
  take(turn: Turn): Promise<void>;
}

export function isSeries({ options }: CollectionKind): boolean {
  return options.timeseries !== undefined;
}

/** Whether a scan gives the documents in the order of their insertion. */
export function isOrdered({ options }: CollectionKind): boolean {
  return options.capped === true || options.insertionOrder === true;
}

/** The collations that requests name. `undefined` is that of the collection. */
export const CASELESS = { locale: "en", strength: 2 } as const;
export type Collation = typeof CASELESS | { readonly locale: "simple" } | undefined;

export function isCaseless({ kind }: Setup, collation?: Collation): boolean {
  return ((collation ?? kind.options.collation)?.locale ?? "simple") !== "simple";
}
