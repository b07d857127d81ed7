/**
 * Types of filters, updates, sorts, projections and results that follow from the type of a document.
 *
 * All of them are views of one table, `Fields`: each dotted path with the type of its value. The compiler builds that
 * once for a type of document. A test bounds its work.
 */
import type { ChangeFeed, DocumentChange, WatchOptions } from "../change-feed.ts";
import type {
  Collection,
  CollectionOptions,
  DocumentReadOptions,
  Stored,
  Written,
} from "../collections/collection.ts";
import type { Cursor } from "../collections/cursor.ts";
import type { IndexOptions, IndexOrder } from "../../requests/index-options.ts";
import type { CollationOptions, SortDirection, FindQuery } from "../../data/query-spelling.ts";
import type { ReadOptions } from "../../data/read-options.ts";
import type {
  CompleteOptions,
  Completion,
  Counting,
  SearchOptions,
  SearchResult,
} from "../../data/search.ts";
import type { StandardSchema } from "../../data/standard-schema.ts";
import type {
  BulkOptions,
  BulkResult,
  DeleteManyOptions,
  DeleteOneOptions,
  DeleteResult,
  ReplaceOneOptions,
  ReturnOptions,
  UpdateManyOptions,
  UpdateOneOptions,
  UpdateResult,
} from "../collections/write-options.ts";
import type { WithRelated } from "./typed-relations.ts";
import type { GeoCenter, GeoRegion, Geometry, LegacyPair } from "../collections/geometry.ts";

/** Values that a path does not enter. */
export type Scalar =
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | Date
  | RegExp
  | Uint8Array
  | { readonly _bsontype: string };

/** One element for each name that a checked path may have after its first. Any path is allowed below that. */
type Depth = [1, 1, 1];

/**
 * The path segment that selects an array element in a filter. It may be empty, because a filter can
 * omit the index. Updates use `UpdateStep` instead.
 */
type FilterStep = "" | `.${number}`;
type UpdateStep = `.${number}` | ".$" | `.$[${string}]`;

type Fields<T, Step extends string> = {
  [Field in MembersOf<T, "", Step, Depth> as Field["at"]]: Field["value"];
};

/** Not a tuple: the compiler would instantiate all methods of arrays for each one. */
export interface Pair<At, V> {
  readonly at: At;
  readonly value: V;
}

type FieldAt<V, At extends string, Step extends string, Left> =
  | Pair<At, V>
  | Within<V, At, Step, Left>;

/** The pairs of path and type within a value. */
type Within<V, At extends string, Step extends string, Left> = unknown extends V
  ? Pair<`${At}.${string}`, unknown>
  : V extends Scalar
    ? never
    : Left extends [1, ...infer Less]
      ? V extends readonly (infer Element)[]
        ? ElementsOf<Element, At, Step, Left, Less>
        : MembersOf<V, `${At}.`, Step, Less>
      : Pair<`${At}.${string}`, unknown>;

type ElementsOf<
  Element,
  At extends string,
  Step extends string,
  Left,
  Less,
  Each extends string = Step,
> = Each extends ""
  ? Within<Exclude<Element, readonly unknown[]>, At, Step, Left>
  : | Pair<`${At}${Each}`, Each extends `.$[${string}]` ? Leaf<Element> : Element>
    | Within<Element, `${At}${Each}`, Step, Element extends readonly unknown[] ? Less : Left>;

/** A path with `${string}` also matches the paths below it, so it can only tell the type of a value without any. */
type Leaf<V> = [V] extends [Scalar] ? V : unknown;

type MembersOf<T, Prefix extends string, Step extends string, Left> = T extends unknown
  ? | { [Name in NameOf<T>]: FieldAt<T[Name], `${Prefix}${Name}`, Step, Left> }[NameOf<T>]
    | (string extends keyof T
        ? Pair<`${Prefix}${string}`, Prefix extends "" ? unknown : Leaf<T[string & keyof T]>>
        : never)
  : never;

type NameOf<T> = keyof { [Name in keyof T as string extends Name ? never : Name]: 0 } &
  keyof T &
  (string | number);

/** A dotted path into a document of this type. */
export type Path<T> = keyof Fields<T, FilterStep> & string;

/** A path of an aggregation expression, which cannot select an element by its position. */
export type ExpressionPath<T> = keyof Fields<T, ""> & string;

type ElementOf<V> = V extends readonly (infer Element)[] ? Element : never;

/** A long or a decimal is compared with any number. */
type Comparable<V> = V extends bigint | { readonly _bsontype: "Decimal128" }
  ? V | bigint | number
  : V extends readonly (infer Element)[]
    ? readonly Element[]
    : V;

/** What a field is compared with: a value, one element of its array, null for a missing one. */
type Operand<V> = Comparable<Exclude<V | ElementOf<V>, undefined>> | null;

/** No value of a program has this type. It stands in place of `never`, so that the compiler's error says what is wrong. */
export interface Mistake<Message> {
  readonly "~mistake": Message;
}

/**
 * A parameter type that makes the compiler infer `Given` from the argument, and then check the
 * argument against `Wanted`. A type constraint is not enough, because it allows unknown properties.
 */
export type Inferring<Given, Wanted> = [Given] extends [never] ? Given : NoInfer<Wanted>;

type IfAny<V, Kind, Then, Else = never> = unknown extends V
  ? Then
  : [Extract<V, Kind>] extends [never]
    ? Else
    : Then;

type Matcher<V> = Operand<V> | IfAny<V | ElementOf<V>, string, RegExp>;

type Bits = number | bigint | readonly number[] | Uint8Array;

/** The operators of a filter for a field of this type. */
export interface FieldOperators<V> {
  readonly $eq?: Operand<V>;
  readonly $ne?: Operand<V>;
  readonly $gt?: Operand<V>;
  readonly $gte?: Operand<V>;
  readonly $lt?: Operand<V>;
  readonly $lte?: Operand<V>;
  readonly $in?: readonly Matcher<V>[];
  readonly $nin?: readonly Matcher<V>[];
  readonly $all?: readonly Condition<V>[];
  readonly $not?: FieldOperators<V> | RegExp;
  readonly $exists?: boolean;
  readonly $type?: string | number | readonly (string | number)[];
  readonly $regex?: IfAny<V | ElementOf<V>, string, string | RegExp>;
  readonly $options?: string;
  readonly $mod?: readonly [divisor: number | bigint, remainder: number | bigint];
  readonly $size?: IfAny<V, readonly unknown[], number>;
  readonly $elemMatch?: ElementFilter<ElementOf<V>>;
  readonly $bitsAllSet?: Bits;
  readonly $bitsAllClear?: Bits;
  readonly $bitsAnySet?: Bits;
  readonly $bitsAnyClear?: Bits;
  readonly $near?: IfAny<V, object, GeoCenter>;
  readonly $nearSphere?: IfAny<V, object, GeoCenter>;
  readonly $minDistance?: number;
  readonly $maxDistance?: number;
  readonly $geoWithin?: IfAny<V, object, GeoRegion>;
  readonly $geoIntersects?: IfAny<V, object, { readonly $geometry: Geometry | LegacyPair }>;
}

type Condition<V> = Matcher<V> | FieldOperators<V>;

type ElementFilter<Element> = Element extends Scalar | readonly unknown[]
  ? FieldOperators<Element>
  : Filter<Element>;

type Conditions<Table> = { [At in keyof Table]?: Condition<Table[At]> };

interface FilterOperators<T> {
  $and?: readonly Filter<T>[];
  $or?: readonly Filter<T>[];
  $nor?: readonly Filter<T>[];
  $expr?: unknown;
  $jsonSchema?: object;
  $text?: {
    readonly $search: string;
    readonly $language?: string;
    readonly $caseSensitive?: boolean;
    readonly $diacriticSensitive?: boolean;
  };
  $comment?: unknown;
}

/** A filter for documents of this type. It is not read-only, so that a program can build it in steps. */
export type Filter<T> = Conditions<Fields<T, FilterStep>> & FilterOperators<T>;

type Numeric = number | bigint | { readonly _bsontype: "Long" | "Double" | "Decimal128" };

interface Several<Element> {
  readonly $each: readonly Element[];
}

interface PushOptions {
  readonly $slice?: number;
  readonly $position?: number;
  readonly $sort?: 1 | -1 | Readonly<Record<string, 1 | -1>>;
}

type Values<Table> = { readonly [At in keyof Table]?: Exclude<Table[At], undefined> };

/** The paths that can hold a value of this kind, each with the same operand. */
type Where<Table, Kind, Given> = {
  readonly [At in keyof Table]?: IfAny<Table[At], Kind, Given, Unfit<At>>;
};

type Unfit<At> = Mistake<`this operator does not apply to the field ${At & string}`>;

type Elements<V> = unknown extends V ? unknown : ElementOf<V>;

interface UpdateOperators<Table> {
  readonly $set?: Values<Table>;
  readonly $setOnInsert?: Values<Table>;
  readonly $min?: Values<Table>;
  readonly $max?: Values<Table>;
  readonly $unset?: { readonly [At in keyof Table]?: "" | 1 | true } & AnnotatedUnset;
  readonly $rename?: Readonly<Record<string, keyof Table>>;
  readonly $inc?: Where<Table, Numeric, Numeric>;
  readonly $mul?: Where<Table, Numeric, Numeric>;
  readonly $bit?: Where<Table, Numeric, Readonly<Partial<Record<"and" | "or" | "xor", Numeric>>>>;
  readonly $currentDate?: Where<
    Table,
    Date | { readonly _bsontype: "Timestamp" },
    true | { readonly $type: "date" | "timestamp" }
  >;
  readonly $pop?: Where<Table, readonly unknown[], 1 | -1>;
  readonly $push?: {
    readonly [At in keyof Table]?:
      | Elements<Table[At]>
      | (Several<Elements<Table[At]>> & PushOptions);
  };
  readonly $addToSet?: {
    readonly [At in keyof Table]?: Elements<Table[At]> | Several<Elements<Table[At]>>;
  };
  readonly $pull?: {
    readonly [At in keyof Table]?:
      | Matcher<Elements<Table[At]>>
      | ElementFilter<Elements<Table[At]>>;
  };
  readonly $pullAll?: { readonly [At in keyof Table]?: readonly Elements<Table[At]>[] };
}

/** Update operators for documents of this type, or a pipeline. */
export type Update<T> = UpdateOperators<Fields<T, UpdateStep>> | readonly object[];

/**
 * An `Update` whose `$unset` refuses required fields. It is a separate type because `Update` was
 * released without that check. It accepts a value of the type `Update`, whose fields are not known.
 */
export type StrictUpdate<T> = StrictOperators<T, Fields<T, UpdateStep>> | readonly object[];

interface StrictOperators<T, Table> extends Omit<UpdateOperators<Table>, "$unset"> {
  readonly $unset?:
    | {
        readonly [At in keyof Table]?: IsRequired<T, At> extends true
          ? Mistake<`the field ${At & string} is required`>
          : "" | 1 | true;
      }
    | AnnotatedUnset;
}

/** Only the `$unset` of an `Update` fits this: the compiler wants a common member if all are optional. */
interface AnnotatedUnset {
  readonly "~update"?: unknown;
}

/** Whether every alternative of a type demands the last name of a path. A path through an array counts as optional. */
type IsRequired<T, At> = At extends `${infer Name extends keyof T & string}.${infer Rest}`
  ? IsRequired<NonNullable<T[Name]>, Rest>
  : At extends keyof T
    ? Whole extends Pick<T, At>
      ? false
      : true
    : false;

type ByPath<T, Value> = { readonly [At in Path<T>]?: Value };

/** The fields of a sort or an index: one path, an object, or pairs. */
type Ordered<Paths extends string, Order> =
  | Paths
  | { readonly [At in Paths]?: Order }
  | readonly (Paths | readonly [Paths, Order])[];

export type SortOf<T> = Ordered<Path<T>, SortDirection> | readonly [Path<T>, SortDirection];

/** All paths of a document, or those at and below one path. */
type WildcardPath<T> = "$**" | `${Path<T>}.$**`;

type IndexKey<T> = Ordered<Path<T> | WildcardPath<T>, IndexOrder>;

/** An entry of the option `indexes`. */
export interface IndexOf<T> extends IndexOptions {
  readonly key: IndexKey<T>;
}

/**
 * `IndexOf` for indexes that the compiler has inferred. If their keys are objects of plain paths, it spares the table of all
 * paths, which a definition would otherwise build for each of its collections.
 */
export type InferredIndex<T, Key> = [NotPlain<T, NamesIn<Key>>] extends [never]
  ? PlainIndex<keyof T | NamesIn<Key>>
  : IndexOf<T>;

interface PlainIndex<Paths extends PropertyKey> extends IndexOptions {
  readonly key: { readonly [At in Paths]?: IndexOrder };
}

/** A key that is no object gives a symbol, which is no path. */
type NamesIn<Key> = Key extends string | readonly unknown[] ? symbol : keyof Key;

/** `never` if these paths lead through objects and their arrays to fields. */
type NotPlain<V, At> = At extends `${infer Name extends keyof V & string}.${infer Rest}`
  ? NotPlain<Entered<V[Name]>, Rest>
  : Exclude<At, keyof V>;

type Entered<V> = V extends null | undefined
  ? never
  : V extends Scalar
    ? Whole
    : V extends readonly (infer Element)[]
      ? Element extends Scalar | readonly unknown[]
        ? Whole
        : Element
      : V;

/** An inferred type may have more members than its constraint, so the unknown ones are ruled out by name. */
type WithKnownPaths<Indexes, D, Index = unknown> = {
  readonly [At in keyof Indexes]: Indexes[At] extends {
    readonly key: infer Key extends Readonly<Record<string, IndexOrder>>;
  }
    ? Index &
        IndexOptions & {
          readonly key: {
            readonly [
              Name in Exclude<keyof Key, Path<D> | WildcardPath<D>>
            ]: `the schema has no field ${Name & string}`;
          };
        }
    : Index;
};

/** The names of such indexes. Types do not keep the order of members, so a compound index gets a pattern. */
export type IndexName<Index> = Index extends { readonly name: infer Name extends string }
  ? Name
  : Index extends { readonly key: infer Key }
    ? Key extends string
      ? `${Key}_1`
      : Key extends readonly unknown[]
        ? string
        : {
            [
              At in keyof Key & string
            ]: `${At}_${Key[At] & IndexOrder}${keyof Key extends At ? "" : `_${string}`}`;
          }[keyof Key & string]
    : never;

export type Flag = 0 | 1 | boolean;

/** A name that is no path must be computed. */
export type Projection<T, Given> = Given &
  (Given extends readonly unknown[] ? readonly Path<T>[] : Flags<T, Given>);

type Flags<T, Given> = ByPath<T, unknown> & {
  readonly [At in keyof Given]: At extends Path<T> | `${Path<T>}.$`
    ? Flag | string | object
    : Given[At] extends Flag
      ? Mistake<`the schema has no field ${At & string}`>
      : string | object;
};

export type NamesWith<Given, Value> = {
  [At in keyof Given]: Given[At] extends Value ? At : never;
}[keyof Given] &
  string;

type Kept<Given> = NamesWith<Given, 1 | true | { readonly $elemMatch: object }>;
type Sliced<Given> = NamesWith<Given, { readonly $slice: number | readonly number[] }>;
type Computed<Given> = Exclude<NamesWith<Given, string | object>, Kept<Given> | Sliced<Given>>;
type Dropped<Given> = NamesWith<Given, 0 | false>;

export type Head<At> = At extends `${infer Name}.${string}` ? Name : At;
export type Below<At, Name> = At extends `${Name & string}.${infer Rest}` ? Rest : never;

type Keep<V, At> = V extends Scalar
  ? V
  : V extends readonly (infer Element)[]
    ? Keep<Element, At>[]
    : {
        [Name in keyof V as Name & Head<At>]: Name extends At
          ? V[Name]
          : `${Name & string}.$` extends At
            ? V[Name]
            : Keep<V[Name], Below<At, Name>>;
      };

export type Drop<V, At> = [At] extends [never]
  ? V
  : V extends Scalar
    ? V
    : V extends readonly (infer Element)[]
      ? Drop<Element, At>[]
      : { [Name in keyof V as Exclude<Name, At>]: Drop<V[Name], Below<At, Name>> };

/**
 * The type of a document after a projection. If the projection's values are not known at compile
 * time, any field may be missing.
 */
export type Projected<D, Given> = Given extends readonly (infer At extends string)[]
  ? Keep<D, At | "_id">
  : ByFlags<D, Given>;

type ByFlags<D, Given> = [keyof Given] extends [
  Kept<Given> | Sliced<Given> | Computed<Given> | Dropped<Given>,
]
  ? [
      Exclude<
        Kept<Given> | Computed<Given>,
        [Exclude<Dropped<Given>, "_id">] extends [never] ? never : "_id"
      >,
    ] extends [never]
    ? Drop<D, Dropped<Given>>
    : Keep<D, Exclude<Kept<Given> | Sliced<Given> | "_id", Dropped<Given> | Computed<Given>>> & {
        [At in Computed<Given> as Head<At>]: unknown;
      }
  : Partial<D>;

/** The type of a document's `_id`. An id that the database generates is a string. */
export type IdOf<T> = T extends unknown
  ? "_id" extends NameOf<T>
    ? | Exclude<T["_id" & keyof T], undefined>
      | (undefined extends T["_id" & keyof T] ? string : never)
    : string
  : never;

/** A document as reads return it, with its `_id`. */
export type Found<T, Id = IdOf<T>> = T extends { readonly _id: unknown } ? T : Stored<T, Id>;

/**
 * A call's options, with `sort` and `hint` typed for the collection, and without the untyped
 * `projection` and `filter`.
 */
export type Typed<Options, D, Index> = Omit<Options, "sort" | "hint" | "projection" | "filter"> &
  ("sort" extends keyof Options ? { readonly sort?: SortOf<D> } : unknown) & {
    readonly hint?: Hint<D, Index>;
  };

type Hint<D, Index> =
  | Index
  | "_id_"
  | { readonly [At in Path<D> | WildcardPath<D>]?: IndexOrder }
  | { readonly $natural: 1 | -1 };

export interface Projecting<D, Given> {
  readonly projection?: Projection<D, Given>;
}

/** `undefined`, unless the options make a call always return a document. Overloads would obscure the compiler's errors. */
export type UnlessUpserted<Options> = Options extends {
  readonly upsert: true;
  readonly returnDocument: "after";
}
  ? never
  : undefined;

type Matching<Options, D, Index> = Typed<Omit<Options, "atomic" | "bypassValidation">, D, Index> & {
  readonly filter: Filter<D>;
};

export type TypedOperation<T, D, Index, Change, Inserted = T> =
  | { readonly insertOne: { readonly document: Inserted } }
  | { readonly updateOne: Matching<UpdateOneOptions, D, Index> & { readonly update: Change } }
  | { readonly updateMany: Matching<UpdateManyOptions, D, Index> & { readonly update: Change } }
  | { readonly replaceOne: Matching<ReplaceOneOptions, D, Index> & { readonly replacement: T } }
  | { readonly deleteOne: Matching<DeleteOneOptions, D, Index> }
  | { readonly deleteMany: Matching<DeleteManyOptions, D, Index> };

/** Stands for a projection that is not given. */
// oxlint-disable-next-line typescript/no-generated-empty-object-type -- it has no names
type Whole = Record<never, never>;

type TypedMethod =
  | `find${"" | "One" | `OneAnd${"Update" | "Replace" | "Delete"}`}`
  | `${"update" | "delete"}${"One" | "Many"}`
  | "update"
  | "replaceOne"
  | "count"
  | "countDocuments"
  | "distinct"
  | "search"
  | "complete"
  | "watch"
  | "bulkWrite"
  | "createIndex";

/**
 * A `Collection` whose arguments are checked against the type of its documents, and whose result
 * types reflect projections.
 *
 * @typeParam Index The index names that `hint` accepts.
 * @typeParam D The type of a document with its `_id`. Omit this parameter.
 * @typeParam Change The type of an update. Omit this parameter.
 */
export interface TypedCollection<
  T extends object,
  Id = IdOf<T>,
  Index extends string = string,
  D = Found<T, Id>,
  Change = Update<D>,
> extends Omit<Collection<T, Id>, TypedMethod> {
  /**
   * Replaces the document with this `_id`, or applies update operators to it. Returns whether the
   * document existed, or was inserted because of `upsert`.
   */
  update(
    id: Id,
    replacement: Written<T, Id> | Change,
    options?: Parameters<Collection<T, Id>["update"]>[2],
  ): Promise<boolean>;
  /**
   * Returns a cursor over the matching documents. The query runs when you first use the cursor.
   * Unlike the other methods, `find` takes its filter as `{ filter }`.
   *
   * @example
   * ```ts
   * const recent = await people.find({ filter: { born: { $gt: 1900 } }, limit: 10 }).toArray();
   * ```
   */
  find<const Given = Whole>(
    query?: Typed<FindQuery, D, Index> & Projecting<D, Given> & { readonly filter?: Filter<D> },
    options?: DocumentReadOptions,
  ): TypedCursor<Projected<D, Given>, D, Index>;
  /**
   * Returns the first matching document, or `undefined`. An explicit `undefined` filter is refused.
   */
  findOne<const Given = Whole>(
    filter?: Filter<D>,
    options?: Typed<Omit<FindQuery, "limit">, D, Index> &
      Projecting<D, Given> &
      DocumentReadOptions,
  ): Promise<Projected<D, Given> | undefined>;
  /** Counts the matching documents, or all documents if you omit the filter. */
  count(filter?: Filter<D>, options?: ReadOptions): Promise<number>;
  /** Counts the matching documents like `count`, but also takes the options of `find`. */
  countDocuments(
    filter?: Filter<D>,
    options?: Typed<FindQuery, D, Index> & ReadOptions,
  ): Promise<number>;
  /**
   * Returns the distinct values of a field in the matching documents, in ascending order. Each
   * element of an array counts as a value.
   */
  distinct<At extends Path<D>>(
    field: At,
    filter?: Filter<D>,
    options?: DocumentReadOptions & Pick<FindQuery, "collation">,
  ): Promise<Distinct<Fields<D, FilterStep>[At]>[]>;
  /**
   * Finds documents by their words or their nearness to a vector, best match first. It needs a
   * search index or a vector index.
   */
  search<const Given = Whole, Facet extends Path<D> = never, Total extends boolean = false>(
    textOrVector: string | readonly number[] | Float32Array,
    options?: Searching<D, Given> & Counting<Facet, Total>,
  ): Promise<SearchResult<Projected<D, Given>, ValuesAt<D, Facet>, Total>>;
  /**
   * Finds documents by `text`, by `vector` or by both, with all arguments in one object. If you
   * pass both, the two rankings are merged.
   */
  search<const Given = Whole, Facet extends Path<D> = never, Total extends boolean = false>(
    query: Searching<D, Given> & Counting<Facet, Total> & { readonly text?: string },
  ): Promise<SearchResult<Projected<D, Given>, ValuesAt<D, Facet>, Total>>;
  /** Suggests completions for the last word that a user is typing. */
  complete(
    text: string,
    options?: Omit<CompleteOptions, keyof Searched<D>> & Searched<D> & ReadOptions,
  ): Promise<Completion[]>;
  /** Returns a feed of the commits that change the collection. See docs/changes.md. */
  watch(filter?: Filter<D>, options?: WatchOptions): ChangeFeed<DocumentChange<T, Id>>;
  /**
   * Updates the first matching document.
   *
   * @example
   * ```ts
   * await people.updateOne({ name: "Ada" }, { $set: { born: 1815 } });
   * ```
   */
  updateOne(
    filter: Filter<D>,
    update: Change,
    options?: Typed<UpdateOneOptions, D, Index>,
  ): Promise<UpdateResult<Id>>;
  /** Updates all matching documents atomically, unless `atomic` is `false`. */
  updateMany(
    filter: Filter<D>,
    update: Change,
    options?: Typed<UpdateManyOptions, D, Index>,
  ): Promise<UpdateResult<Id>>;
  /** Replaces the first matching document, keeping its `_id`. */
  replaceOne(
    filter: Filter<D>,
    replacement: Written<T, Id>,
    options?: Typed<ReplaceOneOptions, D, Index>,
  ): Promise<UpdateResult<Id>>;
  /** Removes the first matching document. */
  deleteOne(filter: Filter<D>, options?: Typed<DeleteOneOptions, D, Index>): Promise<DeleteResult>;
  /** Removes all matching documents atomically, unless `atomic` is `false`. */
  deleteMany(
    filter: Filter<D>,
    options?: Typed<DeleteManyOptions, D, Index>,
  ): Promise<DeleteResult>;
  /**
   * Updates the first matching document, and returns it as it was before, or `undefined`. Pass
   * `returnDocument: "after"` to get the updated document instead.
   */
  findOneAndUpdate<const Given = Whole, const Options = unknown>(
    filter: Filter<D>,
    update: Change,
    options?: Typed<UpdateOneOptions & ReturnOptions, D, Index> &
      Projecting<D, Given> &
      Inferring<Options, unknown>,
  ): Promise<Projected<D, Given> | UnlessUpserted<Options>>;
  /**
   * Replaces the first matching document, and returns it as it was before, or `undefined`. Pass
   * `returnDocument: "after"` to get the new document instead.
   */
  findOneAndReplace<const Given = Whole, const Options = unknown>(
    filter: Filter<D>,
    replacement: Written<T, Id>,
    options?: Typed<ReplaceOneOptions & ReturnOptions, D, Index> &
      Projecting<D, Given> &
      Inferring<Options, unknown>,
  ): Promise<Projected<D, Given> | UnlessUpserted<Options>>;
  /** Removes the first matching document and returns it, or `undefined` if none matches. */
  findOneAndDelete<const Given = Whole>(
    filter: Filter<D>,
    options?: Typed<DeleteOneOptions & Omit<ReturnOptions, "returnDocument">, D, Index> &
      Projecting<D, Given>,
  ): Promise<Projected<D, Given> | undefined>;
  /**
   * Executes up to 100,000 writes in order, in one commit. A failed write has no effect.
   *
   * @throws {BulkWriteError} If any write failed. The successful writes are still committed.
   */
  bulkWrite(
    operations: readonly TypedOperation<Written<T, Id>, D, Index, Change>[],
    options?: BulkOptions,
  ): Promise<BulkResult<Id>>;
  /** Creates an index unless it exists, waits until it is built, and returns its name. */
  createIndex(fields: IndexKey<D>, options?: IndexOptions): Promise<string>;
}

/**
 * A `Cursor` whose methods take only the paths and indexes that the collection has.
 *
 * @typeParam Members The related documents that each result has.
 */
export interface TypedCursor<Result, D, Index, Members = unknown> extends Pick<
  Cursor<Result>,
  "toArray" | "first" | "page" | "count" | "explain" | "tail" | "live" | typeof Symbol.asyncIterator
> {
  /** Sets the query's filter. Call it before you use the cursor. */
  filter(filter: Filter<D>): this;
  /** Sets the order of the results, as in `sort({ born: -1 })`. */
  sort(sort: SortOf<D>): this;
  /** Sorts the results by one field, as in `sort("born", -1)`. */
  sort(field: Path<D>, direction: SortDirection): this;
  /** Skips this many results. */
  skip(count: number): this;
  /** Returns at most this many results. A limit of 0 means no limit. */
  limit(count: number): this;
  /** Selects the fields to return, and narrows the type of the results to match. */
  project<const Given>(
    projection: Projection<D, Given>,
  ): TypedCursor<WithRelated<Projected<D, Given>, Members>, D, Index, Members>;
  /** Sets how the filter and the sort compare strings. */
  collation(collation: CollationOptions): this;
  /** Selects the index to use, by its name or its fields. */
  hint(hint: Hint<D, Index>): this;
  /** Makes the query fail with `QUERY_TIME_LIMIT` after this many milliseconds of work. */
  maxTimeMS(maxTimeMS: number): this;
  /** Sets a comment that identifies the query in the slow query log. */
  comment(comment: unknown): this;
}

type Distinct<V> = V extends readonly (infer Element)[] ? Element : Exclude<V, undefined>;

interface Searched<D> {
  readonly filter?: Filter<D>;
  readonly fields?: Path<D> | readonly Path<D>[];
}

interface SearchPaths<D> extends Searched<D> {
  readonly sort?: SortOf<D>;
  readonly highlight?: boolean | Path<D> | readonly Path<D>[];
  readonly vectorField?: Path<D>;
}

type Searching<D, Given> = Omit<
  SearchOptions,
  keyof SearchPaths<D> | "projection" | "facets" | "total"
> &
  SearchPaths<D> &
  Projecting<D, Given> &
  DocumentReadOptions;

/** The type of the facet values at each of the paths `At`. Facets never include `null`. */
type ValuesAt<D, At extends Path<D>> = {
  [Each in At]: Exclude<Distinct<Fields<D, FilterStep>[Each]>, null>;
};

/** The method `collection` of databases and transactions. */
export interface HasCollections {
  /**
   * Returns a handle for a collection. The collection is created by its first write. The zod schema
   * provides the type of the documents, and the compiler checks filters and updates against that
   * type.
   *
   * @param name 1 to 255 bytes, without `$` or control characters.
   * @throws {KvsError} `QUERY_BAD_NAME`, `BAD_OPTION`.
   *
   * @example
   * ```ts
   * const people = db.collection("people", { schema: z.object({ name: z.string() }) });
   * ```
   */
  collection<
    T extends object,
    const Indexes extends readonly IndexOf<Found<T, IdOf<T>>>[] = readonly IndexOf<
      Found<T, IdOf<T>>
    >[],
  >(
    name: string,
    options: Omit<CollectionOptions<T, IdOf<T>>, "schema" | "indexes"> & {
      readonly schema: StandardSchema<T>;
      readonly indexes?: Indexes & NoInfer<WithKnownPaths<Indexes, Found<T, IdOf<T>>>>;
    },
  ): Checked<T, IdOf<T>, IndexName<Indexes[number]>>;
  /**
   * Returns a handle for a collection. The collection is created by its first write. With
   * `strictTypes`, the compiler checks filters and updates against `T`.
   *
   * @param name 1 to 255 bytes, without `$` or control characters.
   * @throws {KvsError} `QUERY_BAD_NAME`, `BAD_OPTION`.
   */
  collection<T extends object, Id = IdOf<T>>(
    name: string,
    options: Omit<CollectionOptions<T, Id>, "indexes"> & {
      readonly strictTypes: true;
      readonly indexes?: readonly IndexOf<Found<T, Id>>[];
    },
  ): Checked<T, Id, string>;
  /**
   * Returns a handle for a collection. The collection is created by its first write. `T` is the
   * type of the documents, and `Id` the type of their `_id`. Filters and updates may be any
   * objects.
   *
   * @param name 1 to 255 bytes, without `$` or control characters.
   * @throws {KvsError} `QUERY_BAD_NAME`, `BAD_OPTION`.
   *
   * @example
   * ```ts
   * const people = db.collection<{ name: string; born?: number }>("people");
   * await people.insert({ name: "Ada" });
   * ```
   */
  collection<T extends object, Id = string>(
    name: string,
    options?: LooseOptions<T, Id>,
  ): Collection<T, Id>;
  /**
   * Returns a handle for a collection. This overload exists only to improve the compiler's error
   * messages, and accepts no additional arguments.
   */
  collection<T extends object, Id = string, Schema = unknown, const Indexes = unknown>(
    name: string,
    options?: LastOptions<T, Id, Schema, Indexes>,
  ): Collection<T, Id>;
}

/** For `any` there is nothing to check, so it gets the loose collection. */
type Checked<T extends object, Id, Index extends string> = unknown extends T
  ? Collection<T, Id>
  : TypedCollection<T, Id, Index>;

/**
 * When no overload fits, the compiler reports on the last one alone. So with a zod schema that one repeats the check of the
 * indexes, whose error then names the misspelt field.
 */
type LastOptions<T extends object, Id, Schema, Indexes> = unknown extends Schema
  ? LooseOptions<T, Id>
  : [Schema] extends [StandardSchema<infer D extends object>]
    ? Omit<CollectionOptions<D, IdOf<D>>, "schema" | "indexes"> & {
        readonly schema: Schema;
        /** No call has it. Otherwise the compiler may prefer this overload for a correct call, and lose the type of the documents. */
        readonly "~unfit": never;
        // The first branch only lets the compiler infer `Indexes`. As a part of the type, it would allow every member that it has.
        readonly indexes?: [Indexes] extends [never]
          ? Indexes
          : CheckedIndexes<Indexes, Found<D, IdOf<D>>>;
      }
    : LooseOptions<T, Id>;

type CheckedIndexes<Indexes, D> = [Indexes] extends [readonly IndexOf<D>[]]
  ? NoInfer<WithKnownPaths<Indexes, D, IndexOf<D>>>
  : readonly IndexOf<D>[];

/** A mistake in the options of a typed collection must not fall through to the loose one. */
type LooseOptions<T extends object, Id> = Omit<CollectionOptions<T, Id>, "schema"> & {
  // oxlint-disable-next-line typescript/no-explicit-any -- with `unknown`, a schema of an interface's type would not fit
  readonly schema?: Readonly<Record<string, any>> & { readonly "~standard"?: never };
  readonly strictTypes?: false;
};
