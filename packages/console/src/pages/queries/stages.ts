/** The stages of the pipeline builder as they are typed, and the pipeline that they make. */
import {
  type AnyDocument,
  type DocumentValue,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { printLine, printValue } from "../../values/print-value.ts";
import { BadValue, readValue } from "../../values/read-value.ts";

export interface Stage {
  /** Stays with the stage when that is moved. */
  readonly id: number;
  readonly name: string;
  /** Its operand. */
  readonly text: string;
  readonly isOff: boolean;
}

/** The stages that the builder offers, each with what it does and an example of its operand. */
export const STAGE_KINDS: ReadonlyMap<string, readonly [summary: string, example: string]> =
  new Map([
    ["$match", ["Keeps the documents that match a filter.", '{state: "paid"}']],
    [
      "$group",
      ["Groups the documents by the _id expression.", '{_id: "$city", total: {$sum: "$amount"}}'],
    ],
    ["$sort", ["Orders the documents.", "{total: -1}"]],
    ["$project", ["Keeps, drops or computes fields.", "{name: 1, _id: 0}"]],
    ["$limit", ["Keeps only the first N documents.", "10"]],
    ["$skip", ["Skips the first N documents.", "10"]],
    ["$set", ["Adds or replaces fields.", '{gross: {$multiply: ["$net", 1.2]}}']],
    ["$unset", ["Removes fields.", '["notes"]']],
    ["$unwind", ["Makes one document for each element of an array.", '"$tags"']],
    [
      "$lookup",
      [
        "Joins another collection.",
        '{from: "people", localField: "by", foreignField: "_id", as: "person"}',
      ],
    ],
    [
      "$search",
      [
        "Runs a full-text search, best matches first. Must be the first stage.",
        '{text: {query: "red shoes", path: "title"}}',
      ],
    ],
    [
      "$searchMeta",
      [
        "Counts the results of a search. Must be the first stage.",
        '{text: {query: "shoes", path: "title"}, count: {type: "total"}}',
      ],
    ],
    [
      "$vectorSearch",
      [
        "Finds the documents with the nearest vectors. Must be the first stage.",
        '{path: "embedding", queryVector: [0.1, 0.7], limit: 10}',
      ],
    ],
    [
      "$rankFusion",
      [
        "Merges the rankings of several pipelines. Must be the first stage.",
        '{input: {pipelines: {words: [{$search: {text: {query: "shoes", path: "title"}}}], newest: [{$sort: {added: -1}}]}}}',
      ],
    ],
    ["$count", ["Counts the documents.", '"count"']],
    ["$sortByCount", ["Counts the documents for each value, most frequent first.", '"$city"']],
    ["$sample", ["Picks documents at random.", "{size: 10}"]],
    ["$replaceWith", ["Replaces each document with the value of an expression.", '"$address"']],
    [
      "$bucket",
      [
        "Groups documents by value ranges.",
        '{groupBy: "$age", boundaries: [0, 18, 65], default: "other"}',
      ],
    ],
    ["$bucketAuto", ["Groups into ranges of equal size.", '{groupBy: "$age", buckets: 5}']],
    ["$facet", ["Runs several pipelines on the same input.", '{all: [{$count: "n"}]}']],
    ["$unionWith", ["Appends the documents of another collection.", '"archive"']],
    [
      "$graphLookup",
      [
        "Follows references recursively.",
        '{from: "people", startWith: "$boss", connectFromField: "boss", connectToField: "_id", as: "bosses"}',
      ],
    ],
    [
      "$setWindowFields",
      [
        "Computes values over a window of neighbouring documents.",
        "{sortBy: {total: -1}, output: {rank: {$rank: {}}}}",
      ],
    ],
    [
      "$densify",
      [
        "Adds documents to fill the gaps in a sequence.",
        '{field: "n", range: {step: 1, bounds: "full"}}',
      ],
    ],
    ["$fill", ["Fills in missing values.", "{output: {total: {value: 0}}}"]],
    ["$redact", ["Prunes parts of each document.", '{$cond: ["$secret", "$$PRUNE", "$$DESCEND"]}']],
    ["$out", ["Replaces a collection with the result.", '"report"']],
    ["$merge", ["Writes the result into a collection.", '{into: "report"}']],
  ]);

export const EXPRESSION_OPERATORS: readonly string[] = (
  "$sum $avg $min $max $first $last $push $addToSet $count $add $subtract $multiply $divide $round $concat $toUpper $toLower " +
  "$toString $size $arrayElemAt $filter $map $cond $ifNull $switch $eq $ne $gt $gte $lt $lte $in $and $or $not $year $month " +
  "$dateToString $dateTrunc $literal $meta"
).split(" ");

/** What the builder knows of a stage before it asks the server. */
export type Reading =
  /** `off` and `empty` stages are left out of the pipeline. A stage is `blocked` after one that is wrong or that writes. */
  | { readonly type: "off" | "empty" | "blocked" }
  | { readonly type: "wrong"; readonly error: BadValue }
  | { readonly type: "writes"; readonly target: string }
  /** `prefix` is the pipeline up to this stage, and never has a stage that writes. `key` is its text. */
  | { readonly type: "reads"; readonly prefix: readonly AnyDocument[]; readonly key: string };

export interface ReadPipeline {
  /** One for each stage. */
  readonly readings: readonly Reading[];
  /** Absent while a stage is wrong. */
  readonly pipeline: readonly AnyDocument[] | undefined;
  /** The stage that writes, if there is one. */
  readonly writer: { readonly name: string; readonly target: string } | undefined;
}

export function readPipeline(stages: readonly Stage[]): ReadPipeline {
  const pipeline: AnyDocument[] = [];
  let writer: ReadPipeline["writer"];
  let isWrong = false;
  const read = ({ name, text, isOff }: Stage): Reading => {
    if (isOff) return { type: "off" };
    if (text.trim() === "") return { type: "empty" };
    const operand = readValue(text);
    if (writer) throw new BadValue(`no stage may follow ${writer.name}; move this stage up`);
    pipeline.push({ [name]: operand });
    if (name === "$out" || name === "$merge") {
      writer = { name, target: targetOf(operand) };
      return { type: "writes", target: writer.target };
    }
    return isWrong
      ? { type: "blocked" }
      : { type: "reads", prefix: [...pipeline], key: printLine(pipeline) };
  };
  const readings = stages.map((stage): Reading => {
    try {
      return read(stage);
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      isWrong = true;
      return { type: "wrong", error };
    }
  });
  return {
    readings,
    pipeline: readings.some(({ type }) => type === "wrong") ? undefined : pipeline,
    writer,
  };
}

function targetOf(operand: DocumentValue): string {
  if (typeof operand === "string") return operand;
  const inner = isDocument(operand)
    ? (memberOf(operand, "into") ?? memberOf(operand, "coll"))
    : undefined;
  return inner === undefined ? printLine(operand) : targetOf(inner);
}

/** Reads a list of stages, one stage, or a whole call such as `db.orders.aggregate([…])`. @throws {BadValue} */
export function stagesOfText(text: string): Stage[] {
  const inner = /\.aggregate\(\s*(\[[^]*\])\s*\)(?:\.\w+\(\))*;?\s*$/.exec(text)?.[1];
  const value = readValue(inner ?? text);
  return (Array.isArray(value) ? (value as DocumentValue[]) : [value]).map((stage, at) => {
    const [only, other] = isDocument(stage) ? entriesOf(stage) : [];
    if (only === undefined || other !== undefined || !only[0].startsWith("$"))
      throw new BadValue(
        `stage ${at + 1} must be an object with one stage name, such as {$match: {…}}`,
      );
    return { id: at, name: only[0], text: printValue(only[1]), isOff: false };
  });
}

/** For the URL, which must also keep stages that are switched off or half typed. */
export function encodeStages(stages: readonly Stage[]): string {
  if (stages.length === 0) return "";
  return JSON.stringify(
    stages.map(({ name, text, isOff }) => (isOff ? [name, text, "off"] : [name, text])),
  );
}

/** A URL that was cut or edited gives no stages. */
export function decodeStages(encoded: string): Stage[] {
  try {
    return (JSON.parse(encoded) as unknown[][]).flatMap(([name, text, off], id) =>
      typeof name === "string" && typeof text === "string"
        ? [{ id, name, text, isOff: off === "off" }]
        : [],
    );
  } catch {
    return [];
  }
}

export function moved(stages: readonly Stage[], from: number, to: number): Stage[] {
  return stages.toSpliced(from, 1).toSpliced(to, 0, stages[from]!);
}

export function appended(stages: readonly Stage[]): Stage[] {
  const id = 1 + Math.max(-1, ...stages.map((stage) => stage.id));
  return [...stages, { id, name: "$match", text: "", isOff: false }];
}
