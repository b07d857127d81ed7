/**
 * The types of relations, and of the option `with`. related-reads.ts has what they do at run time.
 *
 * `Collections` is the member of that name of a definition, and `Relations` that of one collection.
 */
import type { SchemaOutput } from "./definition.ts";
import type { Filter, Found, Mistake, Projected, Projection, SortOf } from "./typed-collection.ts";
import type { CheckedPath } from "./typed-expression.ts";

export type RelationsOf<Given> = Given extends { readonly relations: infer Relations }
  ? Relations
  : unknown;

/** The type that the relations of a collection with documents of type `D` must have. */
export type CheckedRelations<Collections, D, Relations> = {
  readonly [Name in keyof Relations]: {
    readonly [Kind in "many" extends keyof Relations[Name] ? "many" : "one"]: keyof Collections;
  } & {
    readonly localField?: CheckedField<D, Relations[Name], "localField">;
    readonly foreignField?: CheckedField<
      [TargetOf<Collections, Relations[Name]>] extends [never]
        ? unknown
        : DocumentIn<TargetOf<Collections, Relations[Name]>>,
      Relations[Name],
      "foreignField"
    >;
  };
};

type CheckedField<D, Relation, Name> = CheckedPath<D, Relation[Name & keyof Relation] & string>;

/** The definition of the collection that a relation leads to. */
type TargetOf<Collections, Relation> = Collections[Relation[("one" | "many") & keyof Relation] &
  keyof Collections];

type DocumentIn<Given> = Found<SchemaOutput<Given>>;

/** The type that the option `with` must have, where the compiler has inferred `Given` for it. */
export type CheckedWith<Collections, Relations, Given> = [Relations] extends [never]
  ? never
  : [keyof Relations] extends [never]
    ? Mistake<"the collection has no relations">
    : {
        readonly [Name in keyof Relations]?:
          | boolean
          | undefined
          | RelatedQuery<
              Collections,
              TargetOf<Collections, Relations[Name]>,
              Given[Name & keyof Given],
              "many" extends keyof Relations[Name]
                ? number
                : Mistake<"a relation to one has no limit">
            >;
      };

interface RelatedQuery<
  in out Collections,
  in out Target,
  in out Given,
  in out Limit,
  in out D = DocumentIn<Target>,
> {
  /** Selects among the related documents. It does not remove the document that they belong to. */
  readonly filter?: Filter<D>;
  /** The fields to return of each related document. */
  readonly projection?: Projection<D, Option<Given, "projection">>;
  /** The order of the related documents. A relation to one returns the first. */
  readonly sort?: SortOf<D>;
  /** Skips this many related documents of each document. */
  readonly skip?: number;
  /** The maximum number of related documents for each document. */
  readonly limit?: Limit;
  /** The relations to add to each related document. */
  readonly with?: CheckedWith<Collections, RelationsOf<Target>, Option<Given, "with">>;
}

type Option<Given, Name extends string> = Given extends { readonly [Each in Name]: infer Value }
  ? Value
  : unknown;

/** The members that the option `with` adds to a document. A relation that may be turned off may be missing. */
export type Related<Collections, Relations, Given> = unknown extends Given
  ? unknown
  : {
      -readonly [Name in keyof Given as Given[Name] extends false | undefined ? never : Name]:
        | RelatedValue<Collections, Relations[Name & keyof Relations], Given[Name]>
        | (Given[Name] extends true | object ? never : undefined);
    };

type RelatedValue<Collections, Relation, Given, Target = TargetOf<Collections, Relation>> =
  WithRelated<
    Projected<DocumentIn<Target>, Option<Given, "projection">>,
    Related<Collections, RelationsOf<Target>, Option<Given, "with">>
  > extends infer D
    ? "many" extends keyof Relation
      ? D[]
      : D | undefined
    : never;

/** A document with its related documents, which replace fields of the same names. */
export type WithRelated<D, Members> = [keyof Members] extends [never]
  ? D
  : D extends unknown
    ? {
        [Name in keyof D as Name extends keyof Members ? never : Name]: D[Name];
      } & Members extends infer Both
      ? { [Name in keyof Both]: Both[Name] }
      : never
    : never;
