/**
 * Types of aggregation expressions. `ValueOf` infers an expression's result, and `CheckedExpression`
 * checks its field paths.
 *
 * 1. An inferred type is true. It is `unknown` for an operator that the tables lack, and for a
 *    `string` that is no literal, which may be any path.
 * 2. `undefined` stands for a missing value.
 * 3. A `Scope` has the types of the known variables. `CURRENT` is the document.
 * 4. The tables, also those of stages, state their variance with `in out`. Inferring it would cost
 *    each program that has a transaction 90,000 instantiations.
 */
import type { ExpressionPath, Head, Mistake, Scalar } from "./typed-collection.ts";

/** The variables that every expression on a document of type `D` has. */
export interface ScopeOf<D> {
  readonly CURRENT: D;
  readonly ROOT: D;
  readonly NOW: Date;
  readonly REMOVE: undefined;
}

/** The type of an expression's result. Literal numbers and booleans are widened. */
export type ValueOf<Scope, E> = unknown extends E
  ? unknown
  : E extends string
    ? string extends E
      ? unknown
      : E extends `$$${infer At}`
        ? Head<At> extends keyof Scope
          ? ValueAt<Scope, At>
          : unknown
        : E extends `$${infer At}`
          ? ValueAt<Scope["CURRENT" & keyof Scope], At>
          : E
    : E extends Scalar
      ? Widened<E>
      : E extends readonly unknown[]
        ? OrNull<ValueOf<Scope, E[number]>>[]
        : IsOpaque<E> extends true
          ? unknown
          : [keyof E & `$${string}`] extends [never]
            ? { -readonly [Name in keyof E]: ValueOf<Scope, E[Name]> }
            : keyof E extends ToDatePart
              ? Converted<Scope, E[keyof E], number>
              : ResultOf<Operators<Scope, E[keyof E]>, keyof E>;

/** The type of an accumulator's result in a `$group`. A group has at least one document. */
export type Accumulated<Scope, E> = E extends unknown
  ? IsOpaque<E> extends true
    ? unknown
    : ResultOf<Accumulators<Scope, E[keyof E], ValueOf<Scope, E[keyof E]>>, keyof E>
  : never;

type ResultOf<Table, Name> = [Name] extends [keyof Table] ? Table[Name] : unknown;

/** Whether the names of an object's members are not known. */
export type IsOpaque<E> = [keyof E] extends [never]
  ? true
  : string extends keyof E
    ? true
    : E extends ReadonlyMap<unknown, unknown>
      ? true
      : false;

type Widened<V> = V extends number ? number : V extends boolean ? boolean : V;

/** The value of a dotted path. A path through an array yields an array. */
export type ValueAt<V, At> = unknown extends V
  ? unknown
  : string extends At
    ? unknown
    : V extends Scalar
      ? undefined
      : V extends readonly (infer Element)[]
        ? Exclude<ValueAt<Element, At>, undefined>[]
        : At extends `${infer Name}.${infer Rest}`
          ? ValueAt<Member<V, Name>, Rest>
          : Member<V, At>;

/** The value of one member of an object. */
export type Member<V, Name> = Name extends keyof V
  ? V[Name] | (V extends Record<Name, unknown> ? OfRecord<V, Name> : undefined)
  : [keyof V] extends [never]
    ? unknown
    : `${keyof V & number}` extends infer Index
      ? Name extends Index
        ? V[keyof V & number] | undefined
        : undefined
      : never;

/** A record may lack any name, but it has an `_id` that its type declares. */
type OfRecord<V, Name> = string extends keyof V ? (Name extends "_id" ? never : undefined) : never;

/** The value of an expression whose missing result becomes null. */
export type OrNull<V> = V extends undefined ? null : V;

type NullIf<V> = unknown extends V ? null : V extends null | undefined ? null : never;

type Present<V> = unknown extends V ? unknown : NonNullable<V>;

type ElementOf<V> = unknown extends V ? unknown : V extends readonly (infer Each)[] ? Each : never;

/** The union of the values of an operator's arguments. */
type Arguments<Scope, A> = ValueOf<Scope, A extends readonly unknown[] ? A[number] : A>;

/** The value of an operator's named or numbered argument. */
type Argument<Scope, A, Name extends PropertyKey> = A extends { readonly [Each in Name]: infer E }
  ? ValueOf<Scope, E>
  : unknown;

/** The value of an operator's first argument, which needs no array if it is the only one. */
type First<Scope, A> = A extends readonly unknown[] ? Argument<Scope, A, 0> : ValueOf<Scope, A>;

/** The null that most operators return if a named or positional argument is null or missing. */
type NullIfAny<Scope, A> = NullIf<
  A extends Scalar | readonly unknown[]
    ? Arguments<Scope, A>
    : [keyof A & `$${string}`] extends [never]
      ? ValueOf<Scope, A[keyof A]>
      : ValueOf<Scope, A>
>;

type Decimal = { readonly _bsontype: "Decimal128" };
type Long = bigint | { readonly _bsontype: "Long" };
type Double = number | { readonly _bsontype: "Double" };

/** The result of arithmetic on `V`, given that for a long, for null or a missing value, and for other types. */
type Arithmetic<V, OfLong = number | bigint, OfNull = null, OfOthers = unknown> = unknown extends V
  ? unknown
  : V extends Double
    ? number
    : V extends Long
      ? OfLong
      : V extends Decimal
        ? V
        : V extends null | undefined
          ? OfNull
          : OfOthers;

type Sum<V> = Arithmetic<V, number | bigint, number, number>;
type Average<V> = Arithmetic<V, number, null, null>;

/** The values that `$sum`, `$avg`, `$min` and `$max` read. A single array stands for its elements. */
type Spread<Scope, A> = A extends readonly [unknown, unknown, ...unknown[]]
  ? Arguments<Scope, A>
  : Flattened<Arguments<Scope, A>>;

type Flattened<V> = V extends readonly (infer Each)[] ? Each | undefined : V;

type Extreme<V> = Present<V> | NullIf<V>;

type IsDate<V> = [NonNullable<V>] extends [Date] ? true : false;

type Added<Scope, A> =
  IsDate<First<Scope, A>> extends true
    ? Date | NullIf<Arguments<Scope, A>>
    : Arithmetic<Arguments<Scope, A>>;

type Subtracted<Scope, A, Second = Argument<Scope, A, 1>> =
  IsDate<First<Scope, A>> extends false
    ? Arithmetic<Arguments<Scope, A>>
    : | NullIf<Arguments<Scope, A>>
      | (unknown extends Second ? unknown : Second extends Date ? number : Date);

/** The element at a position, which an array may lack. */
type Picked<V> = ElementOf<V> | undefined | NullIf<V>;

/** The scope of the expression that `$map`, `$filter` or `$reduce` evaluates for each element. */
type ElementScope<Scope, A> = Bound<
  Scope,
  A extends { readonly as: infer Name extends string } ? Name : "this",
  ElementOf<Argument<Scope, A, "input">>
>;

/** A name that is not known may shadow any variable, so only those of the document remain. */
type Bound<Scope, Name extends string, V> = string extends Name
  ? ScopeOf<Scope["CURRENT" & keyof Scope]>
  : Omit<Scope, Name> & Record<Name, V>;

/** A conversion to `To`, which has the alternatives `onNull` and `onError` in some operators. */
type Converted<Scope, A, To> = [keyof A & ("onNull" | "onError")] extends [never]
  ? To | NullIfAny<Scope, A>
  : To | null | ValueOf<Scope, A[keyof A & ("onNull" | "onError")]>;

type ToBoolean =
  `$${"eq" | "ne" | "gt" | "gte" | "lt" | "lte" | "and" | "or" | "not" | "in" | "isArray" | "isNumber" | "regexMatch"}`;
type ToCount = `$${"size" | "cmp" | "strLenCP" | "strLenBytes" | "rand"}`;
type ToText = `$${"toLower" | "toUpper" | "substr" | "substrCP" | "substrBytes" | "type"}`;
type ToDatePart =
  | `$${"year" | "month" | "week" | "hour" | "minute" | "second" | "millisecond"}`
  | `$${"dayOfYear" | "dayOfMonth" | "dayOfWeek" | "isoWeek" | "isoWeekYear" | "isoDayOfWeek"}`;

/** The result of each operator with the operand `A`. The compiler computes only the member that it reads. */
interface Operators<in out Scope, in out A>
  extends Record<ToBoolean, boolean>, Record<ToCount, number>, Record<ToText, string> {
  $literal: Widened<A>;
  $add: Added<Scope, A>;
  $subtract: Subtracted<Scope, A>;
  $multiply: Arithmetic<Arguments<Scope, A>>;
  $divide: Arithmetic<Arguments<Scope, A>, number>;
  $mod: Arithmetic<Arguments<Scope, A>>;
  $abs: Arithmetic<Arguments<Scope, A>>;
  $ceil: Arithmetic<Arguments<Scope, A>>;
  $floor: Arithmetic<Arguments<Scope, A>>;
  $round: Arithmetic<First<Scope, A>> | NullIfAny<Scope, A>;
  $trunc: Arithmetic<First<Scope, A>> | NullIfAny<Scope, A>;
  $sum: Sum<Spread<Scope, A>>;
  $avg: Average<Spread<Scope, A>>;
  $min: Extreme<Spread<Scope, A>>;
  $max: Extreme<Spread<Scope, A>>;
  $concat: Converted<Scope, A, string>;
  $trim: Converted<Scope, A, string>;
  $split: Converted<Scope, A, string[]>;
  $toString: Converted<Scope, A, string>;
  $toInt: Converted<Scope, A, number>;
  $toLong: Converted<Scope, A, number | bigint>;
  $toDouble: Converted<Scope, A, number>;
  $toBool: Converted<Scope, A, boolean>;
  $toDate: Converted<Scope, A, Date>;
  $dateToString: Converted<Scope, A, string>;
  $dateFromString: Converted<Scope, A, Date>;
  $dateTrunc: Converted<Scope, A, Date>;
  $dateAdd: Converted<Scope, A, Date>;
  $dateSubtract: Converted<Scope, A, Date>;
  $dateDiff: Converted<Scope, A, number>;
  $cond: A extends readonly unknown[]
    ? Argument<Scope, A, 1> | Argument<Scope, A, 2>
    : Argument<Scope, A, "then"> | Argument<Scope, A, "else">;
  $switch: A extends { readonly branches: readonly (infer Branch)[] }
    ? Argument<Scope, Branch, "then"> | ValueOf<Scope, A[keyof A & "default"]>
    : unknown;
  $ifNull: A extends readonly [...infer Values, infer Last]
    ? Present<Arguments<Scope, Values>> | ValueOf<Scope, Last>
    : unknown;
  $first: Picked<First<Scope, A>>;
  $last: Picked<First<Scope, A>>;
  $arrayElemAt: Picked<First<Scope, A>> | NullIfAny<Scope, A>;
  $slice: ElementOf<First<Scope, A>>[] | NullIfAny<Scope, A>;
  $concatArrays: ElementOf<Arguments<Scope, A>>[] | NullIfAny<Scope, A>;
  $setUnion: ElementOf<Arguments<Scope, A>>[] | NullIfAny<Scope, A>;
  $filter: ElementOf<Argument<Scope, A, "input">>[] | NullIf<Argument<Scope, A, "input">>;
  $map: OrNull<Argument<ElementScope<Scope, A>, A, "in">>[] | NullIf<Argument<Scope, A, "input">>;
}

/** The result of each accumulator with the operand `A`, whose value is `V`. */
interface Accumulators<in out Scope, in out A, in out V> {
  $count: number;
  $sum: Sum<V>;
  $avg: Average<V>;
  $stdDevPop: number | null;
  $stdDevSamp: number | null;
  $min: Extreme<V>;
  $max: Extreme<V>;
  $first: OrNull<V>;
  $last: OrNull<V>;
  $push: Exclude<V, undefined>[];
  $addToSet: Exclude<V, undefined>[];
  $firstN: OrNull<Argument<Scope, A, "input">>[];
  $lastN: OrNull<Argument<Scope, A, "input">>[];
  $minN: Present<Argument<Scope, A, "input">>[];
  $maxN: Present<Argument<Scope, A, "input">>[];
  $top: OrNull<Argument<Scope, A, "output">>;
  $bottom: OrNull<Argument<Scope, A, "output">>;
  $topN: OrNull<Argument<Scope, A, "output">>[];
  $bottomN: OrNull<Argument<Scope, A, "output">>[];
}

/**
 * The type that an expression must have. It is the expression's own type, but with the valid paths
 * in place of a misspelt one, so that the compiler suggests the nearest.
 */
export type CheckedExpression<Scope, E> = unknown extends E
  ? E
  : E extends `$$${infer At}`
    ? At extends `${infer Name extends keyof Scope & string}.${infer Rest}`
      ? CheckedPath<Scope[Name], Rest, `$$${Name}.`>
      : E
    : E extends `$${infer At}`
      ? CheckedPath<Scope["CURRENT" & keyof Scope], At, "$">
      : E extends Scalar
        ? E
        : E extends readonly (infer Each)[]
          ? readonly CheckedExpression<Scope, Each>[]
          : {
              readonly [Name in keyof E]: Name extends "$literal"
                ? unknown
                : Name extends "$sum" | "$avg"
                  ? CheckedReference<Scope, E[Name]>
                  : CheckedExpression<
                      Name extends "in" | "cond" ? InnerScope<Scope, E> : Scope,
                      E[Name]
                    >;
            };

/** As `CheckedExpression`, where a constant string makes no sense, and so is a path that lacks its `$`. */
export type CheckedReference<Scope, E> = E extends string
  ? string extends E
    ? E
    : E extends `$${string}`
      ? CheckedExpression<Scope, E>
      : `$${ExpressionPath<Scope["CURRENT" & keyof Scope]>}`
  : CheckedExpression<Scope, E>;

/** Includes `true` for a string that is the path of a declared field. */
type NamesField<D, E> = E extends string
  ? string extends E | keyof D
    ? never
    : HasPath<D, E>
  : never;

/** The scope of the argument `in` or `cond` of an operator that binds variables. */
type InnerScope<Scope, A> = A extends { readonly input: unknown }
  ? Omit<ElementScope<Scope, A>, A extends { readonly initialValue: unknown } ? "value" : never>
  : Omit<Scope, keyof A[keyof A & "vars"]>;

/** A path with its prefix if a value of type `V` can have it, and otherwise all valid ones. */
export type CheckedPath<V, At extends string, Prefix extends string = ""> =
  true extends HasPath<V, At> ? `${Prefix}${At}` : `${Prefix}${ExpressionPath<V>}`;

/** Includes `true` if some alternative of `V` has the path. It builds no table of all paths. */
export type HasPath<V, At> = unknown extends V
  ? true
  : V extends Scalar
    ? never
    : V extends readonly (infer Element)[]
      ? HasPath<Element, At>
      : At extends `${infer Name}.${infer Rest}`
        ? HasPath<Member<V, Name>, Rest>
        : string extends At
          ? true
          : [Member<V, At>] extends [undefined]
            ? never
            : true;

/**
 * As `CheckedExpression`, for a member of `$group`. It also refuses a field's name without its `$`,
 * and a sum or average of a field that is never a number, which would be 0 or null.
 */
export type CheckedAccumulator<Scope, E> = E extends
  | { readonly $sum: `$${infer At}` }
  | { readonly $avg: `$${infer At}` }
  ? ValueOf<Scope, `$${At}`> extends infer V
    ? [Arithmetic<V, number, never, never>] extends [never]
      ? true extends HasPath<Scope["CURRENT" & keyof Scope], At>
        ? Record<keyof E, Mistake<`the field ${At} is not a number`>>
        : CheckedExpression<Scope, E>
      : E
    : never
  : true extends NamesField<
        Scope["CURRENT" & keyof Scope],
        E extends string ? E : E[keyof E & keyof Accumulators<unknown, unknown, unknown>]
      >
    ? E extends string
      ? CheckedReference<Scope, E>
      : { readonly [Name in keyof E]: CheckedReference<Scope, E[Name]> }
    : CheckedExpression<Scope, E>;
