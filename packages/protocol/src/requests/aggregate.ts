/**
 * The requests of a pipeline. Each lists the collections that its pipeline reaches, so that checks of rights and the
 * audit log need not decode it. The database refuses a pipeline that reaches any other.
 */
import {
  type DocumentValue,
  encodeDocument,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import { DOCUMENTS, FLAG } from "./answer-formats.ts";
import type { FindQuery } from "../data/query-spelling.ts";
import type { Batches } from "../executors/executor.ts";
import { Encoded, type FoundDocument } from "../data/encoded.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { Atomicity } from "./modify.ts";
import { QUERY_LIMITS, checkMember } from "./query-document.ts";
import {
  type AuditMembers,
  REPEAT_AS_CHANGED,
  type RequestRows,
  unlessChanged,
  obeys,
} from "./request-row.ts";
import { SHOWS_DOCUMENTS, type TargetRow } from "./targets.ts";

/** Other collections that one pipeline reads. Each takes a check of rights at every step of its cursor. */
const READS_MAX = 64;
/** Their names in an audit record, with every character escaped. None is left out, and the line still fits. */
const READS_CHARACTERS_MAX = 49_500;

/**
 * The internal stages that read related documents: see query's relation-stages.ts. An older server
 * refuses them by name.
 */
export const FIND_STAGE = "$_findWithRelations";
export const PROJECT_RELATED_STAGE = "$_projectRelated";

/** A pipeline with its options. */
export interface Aggregation extends Pick<
  FindQuery,
  "collation" | "hint" | "maxTimeMS" | "comment"
> {
  readonly pipeline: readonly object[];
  /**
   * Variables for all stages. Their values are expressions, which must not refer to document
   * fields.
   */
  readonly let?: object;
  /**
   * Makes `$out` and `$merge` skip the schema and the validator of their target collection. It
   * requires `admin` access.
   */
  readonly bypassValidation?: boolean;
  /**
   * Whether `$out` and `$merge` generate an `ObjectId` instead of a string for a missing `_id`, as
   * MongoDB does.
   */
  readonly makesObjectIds?: boolean;
  /**
   * Runs the pipeline without its `$out` or `$merge`, and returns a single document, which is a
   * `PipelineExplanation`.
   */
  readonly explain?: boolean;
}

interface PipelineFields {
  /** Empty where a pipeline begins with `$documents` and has no collection: that needs the right to read all. */
  readonly collection: string;
  /** An encoded `Aggregation`. */
  readonly pipeline: Encoded;
  /** The other collections that it reads. */
  readonly reads: readonly string[];
}

export interface AggregateRequest extends PipelineFields {
  readonly type: "aggregate";
  /** Set by a gateway whose `$documents` are an answer that the caller was allowed. They need no right. The wire lacks it. */
  readonly isOverAnswer?: boolean | undefined;
}

export interface AggregateIntoRequest extends PipelineFields {
  readonly type: "aggregateInto";
  /** The collection of its `$out` or `$merge`. */
  readonly into: string;
  /** The database goes by this, not by the member of `pipeline`. */
  readonly bypassValidation?: boolean | undefined;
  /** As in `ModifyRequest`: with `document`, `$merge` takes several commits. The wire lacks it. */
  readonly atomicity?: Atomicity | undefined;
}

export interface AggregateAnswers {
  readonly aggregate: Batches<FoundDocument>;
  /** Whether something was written. */
  readonly aggregateInto: boolean;
}

/**
 * The request for a pipeline: a write if it ends in `$out` or `$merge`. The database checks the stages.
 *
 * @throws {KvsError} `QUERY_BAD_OPERAND` for `undefined` within it; `QUERY_TOO_DEEP`, `QUERY_TOO_LARGE`, `CODEC_…`.
 */
export function aggregateRequest(
  collection: string,
  aggregation: Aggregation,
): AggregateRequest | AggregateIntoRequest {
  for (const [name, member] of Object.entries(aggregation)) checkMember(name, member);
  const pipeline = new Encoded(encodeDocument(aggregation as never, QUERY_LIMITS));
  const names = new Set<string>();
  addReads(aggregation.pipeline, names);
  names.delete(collection);
  if (names.size > READS_MAX) {
    const message =
      `a pipeline can read at most ${READS_MAX} other collections, ` +
      `but this one reads ${names.size}; split it`;
    throw new KvsError("QUERY_TOO_LARGE", message, { outcome: "none" });
  }
  const fields = { collection, pipeline, reads: [...names] };
  const last = Array.isArray(aggregation.pipeline) ? aggregation.pipeline.at(-1) : undefined;
  const merge = at(last, "$merge");
  const into = nameIn(at(last, "$out") ?? at(merge, "into") ?? merge);
  if (into === undefined || aggregation.explain === true) return { type: "aggregate", ...fields };
  return {
    type: "aggregateInto",
    ...fields,
    into,
    bypassValidation: aggregation.bypassValidation === true,
  };
}

/** Recursion ends: the pipeline has been encoded. */
function addReads(pipeline: unknown, names: Set<string>): void {
  for (const stage of Array.isArray(pipeline) ? pipeline : []) {
    const join = at(stage, "$lookup") ?? at(stage, "$graphLookup");
    const union = at(stage, "$unionWith");
    const name = nameIn(at(join, "from") ?? union);
    if (name !== undefined) names.add(name);
    addReads(at(join ?? union ?? at(stage, FIND_STAGE), "pipeline"), names);
    const facets = at(stage, "$facet");
    if (isDocument(facets)) for (const [, facet] of entriesOf(facets)) addReads(facet, names);
  }
}

/** Of `"name"` and `{ coll: "name" }`. */
function nameIn(place: unknown): string | undefined {
  const name = at(place, "coll") ?? place;
  return typeof name === "string" ? name : undefined;
}

function at(value: unknown, name: string): DocumentValue | undefined {
  return isDocument(value) ? memberOf(value, name) : undefined;
}

/** All that a pipeline reads, its own collection first. */
const READS: TargetRow<PipelineFields & Pick<AggregateRequest, "isOverAnswer">> = {
  scope: "collection",
  operation: "find",
  collections: ({ collection, reads, isOverAnswer }) =>
    isOverAnswer === true && collection === "" ? reads : [collection, ...reads],
};

export const AGGREGATE_ROWS: RequestRows<{ aggregate: 67; aggregateInto: 68 }> = {
  aggregate: {
    code: 67,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [READS],
    audit: {
      facts: readsOf,
      factCharactersMax: READS_CHARACTERS_MAX,
      values: ({ pipeline }) => ({ pipeline }),
    },
    fields: 3,
    write: writePipeline,
    read: (reader) => ({ type: "aggregate", ...readPipeline(reader) }),
    answer: DOCUMENTS,
  },
  aggregateInto: {
    code: 68,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [
      READS,
      { scope: "collection", operation: "modify", collections: destination },
      { ...SHOWS_DOCUMENTS, collections: destination },
      {
        scope: "collection",
        operation: "changeCollection",
        collections: destination,
        when: ({ bypassValidation }) => bypassValidation === true,
      },
    ],
    audit: {
      facts: (request) => ({
        ...readsOf(request),
        into: request.into,
        bypassValidation: request.bypassValidation || undefined,
      }),
      factCharactersMax: READS_CHARACTERS_MAX,
      values: ({ pipeline }) => ({ pipeline }),
      result: unlessChanged,
    },
    onRepeat: REPEAT_AS_CHANGED,
    isLong: true,
    fields: 5,
    write(frame, request) {
      writePipeline(frame, request);
      frame.text(request.into);
      frame.bool(request.bypassValidation === true);
    },
    read: (reader) => ({
      type: "aggregateInto",
      ...readPipeline(reader),
      into: reader.text(),
      bypassValidation: reader.bool(),
    }),
    answer: FLAG,
  },
};

function destination({ into }: AggregateIntoRequest): readonly string[] {
  return [into];
}

function readsOf({ reads }: PipelineFields): AuditMembers {
  return { reads: reads.length === 0 ? undefined : reads };
}

function writePipeline(frame: FrameWriter, fields: PipelineFields): void {
  frame.text(fields.collection);
  frame.bytes(fields.pipeline.bytes);
  frame.array(fields.reads.length);
  for (const name of fields.reads) frame.text(name);
}

function readPipeline(reader: FrameReader): PipelineFields {
  const collection = reader.text();
  const pipeline = new Encoded(reader.bytes());
  const length = reader.array();
  if (length > READS_MAX) throw reader.badField("the pipeline reads too many collections");
  return { collection, pipeline, reads: Array.from({ length }, () => reader.text()) };
}
