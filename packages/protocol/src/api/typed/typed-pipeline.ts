/**
 * Types of pipelines. The type of the documents is followed through the stages that keep, project or count them. From the
 * first other stage on, only the names of stages are checked.
 */
import type { DocumentObject } from "@kvs/codec";
import type { Filter, NamesWith, Path, Projected, Projection } from "./typed-collection.ts";

/** The type that a pipeline's stages must match, given input documents of type `D`. */
export type CheckedPipeline<D, Stages> = Stages extends readonly [infer First, ...infer Rest]
  ? readonly [
      TypedStage<D, First>,
      ...(First extends FollowedStage ? CheckedPipeline<After<D, First>, Rest> : AnyStage[]),
    ]
  : readonly AnyStage[];

/**
 * A pipeline for a call with an explicit result type. The compiler cannot infer the stages in such
 * a call, but it still checks a `$match` in the first stage.
 */
export type StatedPipeline<D> = readonly [
  (Omit<AnyStage, "$match"> & { readonly $match?: Filter<D> | undefined })?,
  ...AnyStage[],
];

export type PipelineResult<D, Stages> = Stages extends readonly []
  ? D
  : Stages extends readonly [infer First extends FollowedStage, ...infer Rest]
    ? PipelineResult<After<D, First>, Rest>
    : DocumentObject;

type After<D, Stage> = Stage extends { readonly $project: infer Given }
  ? Projected<D, Given>
  : Stage extends { readonly $count: infer Name extends string }
    ? Record<Name, number>
    : D;

interface TypedStage<D, Given> extends Omit<AnyStage, "$match" | "$sort" | "$project"> {
  readonly $match?: Filter<D>;
  /** A sort by `$meta` may have any name. */
  readonly $sort?: {
    readonly [At in Path<D> | NamesWith<Operand<Given, "$sort">, object>]?:
      | 1
      | -1
      | { readonly $meta: string };
  };
  readonly $project?: Projection<D, Operand<Given, "$project">>;
}

type Operand<Stage, Name extends string> = Stage extends Record<Name, infer Given> ? Given : never;

type FollowedName = "$match" | "$sort" | "$skip" | "$limit" | "$sample" | "$project" | "$count";

type FollowedStage = { [Name in FollowedName]: Record<Name, unknown> }[FollowedName];

type AnyStage = {
  readonly [Name in FollowedName | OtherName]?:
    | (Name extends "$skip" | "$limit" ? number : Name extends "$match" ? object : unknown)
    | undefined;
};

type OtherName =
  | ("$set" | "$addFields" | "$unset" | "$replaceRoot" | "$replaceWith" | "$unwind" | "$redact")
  | ("$group" | "$sortByCount" | "$bucket" | "$bucketAuto")
  | ("$setWindowFields" | "$densify" | "$fill")
  | ("$lookup" | "$graphLookup" | "$unionWith" | "$facet" | "$documents")
  | ("$geoNear" | "$search" | "$searchMeta" | "$vectorSearch")
  | ("$rankFusion" | "$scoreFusion" | "$score")
  | ("$out" | "$merge");
