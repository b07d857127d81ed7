/**
 * Types of pipelines. `After` follows the type of the documents through the stages, and `TypedStage`
 * checks each stage against the type of its input. From the first stage whose output is not known,
 * only the names of stages are checked.
 *
 * `Collections` is the member of that name of a definition, and `D` the type of a stage's input.
 */
import type { DocumentObject } from "@kvs/codec";
import type { SchemaOutput } from "./definition.ts";
import type {
  Below,
  Drop,
  Filter,
  Flag,
  Found,
  Head,
  Mistake,
  NamesWith,
  Pair,
  Path,
  Projected,
  Scalar,
} from "./typed-collection.ts";
import type {
  Accumulated,
  CheckedAccumulator,
  CheckedExpression,
  CheckedPath,
  CheckedReference,
  HasPath,
  IsOpaque,
  Member,
  OrNull,
  ScopeOf,
  ValueOf,
} from "./typed-expression.ts";

/** The type that a pipeline's stages must match, given input documents of type `D`. */
export type CheckedPipeline<
  Collections,
  D,
  Stages,
  Done extends unknown[] = [],
  Left = Budget,
> = unknown extends D
  ? readonly [...Done, ...AnyStage[]]
  : Stages extends readonly [infer First, ...infer Rest]
    ? CheckedPipeline<
        Collections,
        After<Collections, D, First, Left>,
        Rest,
        [...Done, TypedStage<Collections, D, First>],
        LeftAfter<First, Left>
      >
    : Stages extends readonly []
      ? number extends Done["length"]
        ? Readonly<Done>
        : readonly [...Done, ...AnyStage[]]
      : AfterSpread<Stages> extends infer Rest extends unknown[]
        ? CheckedPipeline<Collections, D, Rest, [...Done, ...AnyStage[]], Left>
        : readonly [...Done, ...AnyStage[]];

/** The stages after a leading spread, or `unknown` if one of its stages may change the type of the documents. */
type AfterSpread<Stages, Rest extends unknown[] = []> = Stages extends readonly [
  ...infer Others,
  infer Last,
]
  ? AfterSpread<Others, [Last, ...Rest]>
  : Stages extends readonly (infer Each extends OneOf<KeepingName>)[]
    ? unknown extends Each
      ? unknown
      : Rest
    : unknown;

/**
 * One character for each stage that changes the type of the documents and is still followed. Each
 * such stage nests the type deeper, and the compiler fails at about 15 of them.
 */
type Budget = "123456789012";

type LeftAfter<Stage, Left> = [Stage] extends [OneOf<KeepingName>]
  ? Left
  : Left extends `${infer _Used}${infer Rest}`
    ? Rest
    : undefined;

/**
 * A pipeline for a call with an explicit result type. The compiler cannot infer the stages in such
 * a call, but it still checks a `$match` in the first stage.
 */
export type StatedPipeline<D> = readonly [
  (Omit<AnyStage, "$match"> & { readonly $match?: Filter<D> | undefined })?,
  ...AnyStage[],
];

/** The type of a pipeline's results. */
export type PipelineResult<Collections, D, Stages> =
  Output<Collections, D, Stages> extends infer Result
    ? unknown extends Result
      ? DocumentObject
      : Stages extends readonly SelectingStage[]
        ? Result
        : WithSmallLongs<Result>
    : never;

/** The stages after which the client still knows which fields are longs: see declared-longs.ts. */
type SelectingStage = OneOf<KeepingName | "$unset"> | { readonly $project: Flags };

interface Flags {
  readonly [name: string]: number | boolean | Flags;
}

/** After other stages, a small long is decoded as a number. */
type WithSmallLongs<V> = unknown extends V
  ? V
  : V extends WithoutLongs
    ? V
    : V extends bigint
      ? number | bigint
      : V extends readonly (infer Element)[]
        ? WithSmallLongs<Element>[]
        : { [Name in keyof V]: WithSmallLongs<V[Name]> };

type WithoutLongs =
  | Exclude<Scalar, bigint>
  | readonly WithoutLongs[]
  | { readonly [name: string]: WithoutLongs };

/** The type of the documents after all stages, or `unknown`. */
type Output<Collections, D, Stages, Left = Budget> = unknown extends D
  ? unknown
  : Stages extends readonly [infer First, ...infer Rest]
    ? Output<Collections, After<Collections, D, First, Left>, Rest, LeftAfter<First, Left>>
    : Stages extends readonly []
      ? D
      : AfterSpread<Stages> extends infer Rest extends unknown[]
        ? Output<Collections, D, Rest, Left>
        : unknown;

/** The type of the documents after one stage, or `unknown`. */
type After<Collections, D, Stage, Left> = unknown extends Stage
  ? unknown
  : LeftAfter<Stage, Left> extends undefined
    ? unknown
    : Stage extends unknown
      ? StageName<Stage> extends infer Name extends keyof Stage & FollowedName
        ? [Name] extends [never]
          ? unknown
          : Resolved<Outputs<Collections, D, Stage[Name]>[Name]>
        : unknown
      : never;

/**
 * The same type, after the compiler has computed its members. It would otherwise compute them at
 * the end, through all stages at once, and exceed its limit of depth.
 */
type Resolved<D> = D extends unknown ? (D[keyof D] extends infer _Members ? D : never) : never;

/** In a union of stages, each also has the names of the others, as optional members. */
type StageName<Stage> = {
  [Name in keyof Stage]-?: Stage extends Record<Name, unknown> ? Name : never;
}[keyof Stage];

type KeepingName = "$match" | "$sort" | "$skip" | "$limit" | "$sample";

type FollowedName = keyof Outputs<unknown, unknown, unknown>;

/** The output of each stage with the operand `A`. The compiler computes only the member that it reads. */
interface Outputs<in out Collections, in out D, in out A> extends Record<KeepingName, D> {
  $count: string extends A ? unknown : { [Name in A & string]: number };
  $project: IsOpaque<A> extends true ? Partial<D> : Reshaped<D, Dotted<A>>;
  $set: IsOpaque<A> extends true ? unknown : Assigned<ScopeOf<D>, D, Dotted<A>>;
  $addFields: this["$set"];
  $unset: string extends Listed<A> ? unknown : Drop<D, Listed<A>>;
  $replaceWith: AsRoot<ValueOf<ScopeOf<D>, A>>;
  $replaceRoot: AsRoot<ValueOf<ScopeOf<D>, Operand<A, "newRoot">>>;
  $group: IsOpaque<A> extends true ? unknown : Grouped<ScopeOf<D>, A>;
  $sortByCount: Grouped<ScopeOf<D>, { _id: A; count: { $sum: 1 } }>;
  $unwind: AfterUnwind<D, A extends string ? { path: A } : A>;
  $lookup: A extends { readonly as: infer At extends string }
    ? string extends At
      ? unknown
      : Put<D, At, Known<Output<Collections, Joined<Collections, A>, StagesOf<A>>>[]>
    : unknown;
  $facet: IsOpaque<A> extends true
    ? unknown
    : { -readonly [Name in keyof A]: Known<Output<Collections, D, A[Name]>>[] };
}

type Listed<A> = A extends readonly (infer Each)[] ? Each : A;

type Known<D> = unknown extends D ? Record<string, unknown> : D;

/** The stage fails unless the new root is an object. */
type AsRoot<V> = unknown extends V ? unknown : Exclude<V, Scalar | readonly unknown[]>;

type Grouped<Scope, A> = A extends unknown
  ? {
      -readonly [Name in keyof A]: Name extends "_id"
        ? GroupKey<Scope, A[Name]>
        : Accumulated<Scope, A[Name]>;
    }
  : never;

/** A missing key is null. A missing member of a compound key may be null or absent. */
type GroupKey<Scope, E> =
  IsNested<E> extends true
    ? { -readonly [Name in keyof E]: AlsoNull<ValueOf<Scope, E[Name]>> }
    : OrNull<ValueOf<Scope, E>>;

type AlsoNull<V> = V | OrNull<V>;

/** Whether an operand is an object of fields, and not an expression. */
type IsNested<E> = [E] extends [Scalar | readonly unknown[]]
  ? false
  : IsOpaque<E> extends true
    ? false
    : [keyof E & `$${string}`] extends [never]
      ? true
      : false;

/** The operand of `$set` or `$project`, with dotted paths in place of nested objects. */
type Dotted<A> =
  Leaves<A, ""> extends infer All extends Pair<string, unknown>
    ? { [Leaf in All as Leaf["at"]]: Leaf["value"] }
    : never;

type Leaves<A, Prefix extends string> = {
  [Name in keyof A & string]: IsNested<A[Name]> extends true
    ? Leaves<A[Name], `${Prefix}${Name}.`>
    : Pair<`${Prefix}${Name}`, A[Name]>;
}[keyof A & string];

/** `$project` first selects fields, and then sets the computed ones. */
type Reshaped<D, A, Computed extends keyof A = Exclude<keyof A, NamesWith<A, number | boolean>>> = [
  Computed,
] extends [never]
  ? Projected<D, A>
  : Assigned<
      ScopeOf<D>,
      Projected<D, { [At in keyof A]: At extends Computed ? 1 : A[At] }>,
      Pick<A, Computed>
    >;

/** A value whose dotted paths are set to expressions. They are set in each element of an array. */
type Assigned<Scope, V, A> = unknown extends V
  ? unknown
  : V extends readonly (infer Element)[]
    ? Assigned<Scope, Element, A>[]
    : Merged<
        V,
        {
          [Name in Head<keyof A> & string]: Name extends keyof A
            ? ValueOf<Scope, A[Name]>
            : Assigned<Scope, Existing<V, Name>, { [At in keyof A as Below<At, Name>]: A[At] }>;
        }
      >;

/** A value with `New` at a path. An object replaces whatever else is on the way. */
type Put<V, At extends string, New> = V extends unknown
  ? Merged<
      V,
      At extends `${infer Name}.${infer Rest}`
        ? Record<Name, Put<Existing<V, Name>, Rest, New>>
        : Record<At, New>
    >
  : never;

type Existing<V, Name> = unknown extends V
  ? unknown
  : V extends Scalar | readonly unknown[]
    ? undefined
    : Member<V, Name>;

/** An object with some members replaced or added. A value of another type is replaced as a whole. */
type Merged<V, New> = (
  V extends Scalar | readonly unknown[]
    ? New
    : { [Name in keyof Known<V> as Name extends keyof New ? never : Name]: Known<V>[Name] } & New
) extends infer Both
  ? { [Name in keyof Both]: Both[Name] }
  : never;

type AfterUnwind<D, A> = A extends { readonly path: `$${infer At}` }
  ? string extends At
    ? unknown
    : WithIndex<
        Unwound<D, At, true extends Operand<A, "preserveNullAndEmptyArrays"> ? true : false>,
        Operand<A, "includeArrayIndex">
      >
  : unknown;

/** The index is null if the field had no array. */
type WithIndex<D, At> = [At] extends [never]
  ? D
  : string extends At
    ? unknown
    : Put<D, At & string, number | null>;

/** Each alternative of `V` with one element at the path. One without an element is dropped, unless it is preserved. */
type Unwound<V, At extends string, Preserves> = unknown extends V
  ? unknown
  : V extends Scalar | readonly unknown[]
    ? Preserved<V, Preserves>
    : (
          At extends `${infer Name}.${infer Rest}`
            ? Unwound<Member<V, Name>, Rest, Preserves>
            : Elements<Member<V, At>, Preserves>
        ) extends infer New
      ? [New] extends [never]
        ? never
        : Merged<V, Record<Head<At>, New>>
      : never;

type Elements<V, Preserves> = V extends readonly (infer Element)[]
  ? Element | Preserved<undefined, Preserves>
  : V extends null | undefined
    ? Preserved<V, Preserves>
    : V;

type Preserved<V, Preserves> = Preserves extends true ? V : never;

/** The type of the documents that a `$lookup` reads, or `unknown`. */
type Joined<Collections, A> = A extends { readonly from: infer Name extends keyof Collections }
  ? string extends Name
    ? unknown
    : Found<SchemaOutput<Collections[Name]>>
  : unknown;

type StagesOf<A> = "pipeline" extends keyof A ? A["pipeline"] : [];

type TypedStage<Collections, D, Given> = unknown extends Given
  ? AnyStage
  : Given extends unknown
    ? StageName<Given> extends infer Name extends keyof Given & CheckedName
      ? [Name] extends [never]
        ? AnyStage
        : { readonly [Each in Name]: Operands<Collections, D, Given[Each]>[Each] }
      : AnyStage
    : never;

type CheckedName = keyof Operands<unknown, unknown, unknown>;

/** The type that the operand `A` of each stage must have. */
interface Operands<in out Collections, in out D, in out A> {
  $match: string extends keyof A
    ? object
    : "$expr" extends keyof A
      ? Filter<D> & { readonly $expr?: CheckedExpression<ScopeOf<D>, A["$expr"]> }
      : Filter<D>;
  /** A sort by `$meta` may have any name. */
  $sort: {
    readonly [At in Path<D> | NamesWith<A, object>]?:
      | (number extends A[keyof A] ? number : 1 | -1)
      | { readonly $meta: string };
  };
  $project: CheckedProjection<D, A, "">;
  $set: CheckedExpression<ScopeOf<D>, A>;
  $addFields: CheckedExpression<ScopeOf<D>, A>;
  $unset: CheckedField<D, A> | readonly CheckedField<D, Listed<A>>[];
  $replaceWith: CheckedExpression<ScopeOf<D>, A>;
  $replaceRoot: CheckedExpression<ScopeOf<D>, A>;
  $sortByCount: CheckedReference<ScopeOf<D>, A>;
  $unwind: A extends string
    ? CheckedReference<ScopeOf<D>, A>
    : {
        readonly [Name in keyof A]: Name extends "path"
          ? CheckedReference<ScopeOf<D>, A[Name]>
          : A[Name];
      };
  $group: { readonly [Name in keyof A]: CheckedAccumulator<ScopeOf<D>, A[Name]> };
  $lookup: IsOpaque<A> extends true ? unknown : CheckedLookup<Collections, D, A>;
  $graphLookup: { readonly [Name in keyof A]: CheckedSource<Collections, A[Name], Name> };
  $unionWith: A extends string
    ? CheckedCollection<Collections, A>
    : { readonly [Name in keyof A]: CheckedSource<Collections, A[Name], Name> };
  $facet: { readonly [Name in keyof A]: CheckedPipeline<Collections, D, A[Name]> };
}

interface CheckedLookup<
  in out Collections,
  in out D,
  in out A,
  in out From = Joined<Collections, A>,
> {
  readonly from?: CheckedCollection<Collections, Operand<A, "from">>;
  readonly localField?: CheckedField<D, Operand<A, "localField">>;
  readonly foreignField?: CheckedField<From, Operand<A, "foreignField">>;
  readonly let?: CheckedExpression<ScopeOf<D>, Operand<A, "let">>;
  readonly pipeline?: CheckedPipeline<Collections, From, Operand<A, "pipeline">>;
  readonly as: string;
}

type CheckedSource<Collections, Given, Name> = Name extends "from" | "coll"
  ? CheckedCollection<Collections, Given>
  : unknown;

/** A name that is no literal may be that of any collection. */
type CheckedCollection<Collections, Name> = string extends Name
  ? string
  : Name extends string
    ? keyof Collections
    : Name;

/** The path of a field, without `$`. As in a filter, it may have the position of an element. */
type CheckedField<D, At> = At extends string
  ? At extends `${string}.${number}${string}`
    ? Path<D>
    : CheckedPath<D, At>
  : never;

type CheckedProjection<D, A, Prefix extends string> = {
  readonly [Name in keyof A]: A[Name] extends Flag
    ? `${Prefix}${Name & string}` extends infer At extends string
      ? true extends HasPath<D, At> | (At extends "_id" ? true : never)
        ? A[Name]
        : Mistake<`the schema has no field ${At}`>
      : never
    : IsNested<A[Name]> extends true
      ? CheckedProjection<D, A[Name], `${Prefix}${Name & string}.`>
      : CheckedExpression<ScopeOf<D>, A[Name]>;
};

type Operand<A, Name extends string> = Name extends keyof A ? A[Name] : never;

type OneOf<Name extends string> = Name extends unknown ? Record<Name, unknown> : never;

type AnyStage = {
  readonly [Name in FollowedName | OtherName]?:
    | (Name extends "$skip" | "$limit" ? number : Name extends "$match" ? object : unknown)
    | undefined;
};

type OtherName =
  | ("$redact" | "$bucket" | "$bucketAuto")
  | ("$setWindowFields" | "$densify" | "$fill")
  | ("$graphLookup" | "$unionWith" | "$documents")
  | ("$geoNear" | "$search" | "$searchMeta" | "$vectorSearch")
  | ("$rankFusion" | "$scoreFusion" | "$score")
  | ("$out" | "$merge");
