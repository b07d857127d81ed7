/**
 * Turns the oracle's scenarios into cases for a ruled caller. Ada is in the teams `red` and `green`. The calls avoid what the
 * guide lists as refused or as a leak: they have no collation, leave no order open, and insert no hidden id or unique key.
 */
import { type DocumentValue, documentOf, entriesIn } from "@kvs/codec/internal";
import { type Random, createRandom, pick } from "@kvs/env/internal";
import type { DocumentRules } from "@kvs/protocol";
import { type Kind, drawOfKind } from "../draw-scenario.ts";
import {
  type Call,
  type Method,
  SELF,
  isRead,
  isSingleWrite,
  needsIndex,
  thenById,
} from "../scenario.ts";
import { FORMS, type Form, HIDDEN_FIELDS, drawRules } from "./draw-rules.ts";
import { WIDE_DOCUMENT, drawSearches } from "./draw-searches.ts";

/** `get` and `delete` have an id as their operand, `search` its options, and `complete` its text. */
export type RuledCall = Omit<Call, "method"> & {
  readonly method: Method | "get" | "delete" | "page" | "search" | "complete";
  /** Whether its answer depends on the scores of a search index. */
  readonly usesSearchScores?: true;
};

export interface RuledCase {
  readonly form: Form;
  readonly rules: DocumentRules;
  readonly indexes: readonly RuledCall[];
  readonly shown: readonly DocumentValue[];
  /** Those of each of the two stores. */
  readonly hidden: readonly (readonly DocumentValue[])[];
  readonly calls: readonly RuledCall[];
}

/** Each hidden document has this text in its id. */
export const HIDDEN = "hidden";
const KINDS = ["scans", "indexes", "writes", "pipelines", "searches"] as const satisfies (
  | Kind
  | "searches"
)[];
const QUERIES: readonly RuledCall["method"][] = ["find", "page", "countDocuments", "distinct"];
const READS: readonly RuledCall["method"][] = [
  ...QUERIES,
  "get",
  "aggregate",
  "search",
  "complete",
];

export function drawCase(seed: number, number: number, callCount: number): RuledCase {
  const [random, kind] = [createRandom(seed).split(String(number)), KINDS[number % KINDS.length]!];
  const { documents, calls } =
    kind === "searches" ? drawSearches(random, callCount) : drawOfKind(kind, random, callCount);
  const models = [
    ...documents,
    ...calls.flatMap(({ method, operand }) =>
      method === "insertMany" ? (operand as DocumentValue[]) : [],
    ),
  ];
  const form = formOf(number, kind);
  const teams: DocumentValue[] = [
    "red",
    "green",
    ...(random.chance(0.3) ? [["red", "green"]] : []),
  ];
  const asked = calls.filter(
    (call) =>
      call.method !== "createIndex" && (call.method !== "aggregate" || isRead(call as Call)),
  );
  return {
    form,
    rules: drawRules(random, form, kind === "writes"),
    indexes: calls
      .filter(({ method }) => method === "createIndex")
      .map((call) => (kind === "searches" ? call : withTeam(random, call))),
    shown: documents.map((document) =>
      documentOf([...entriesIn(document), ["team", pick(random, teams)]]),
    ),
    hidden: [1 + random.below(8), 20 + random.below(80)].map((length) => [
      ...Array.from({ length }, (_, at) => drawHidden(random, models, at)),
      ...(kind === "searches" && length >= 20 ? [drawHidden(random, [WIDE_DOCUMENT], length)] : []),
    ]),
    calls: asked
      .flatMap((call) => [
        settled(random, call),
        ...(random.chance(0.1) ? [drawProbe(random)] : []),
      ])
      .flatMap((call) => callsUnder(form, call)),
  };
}

/** The numbers of forms and kinds have no common divisor, so the cases go through all pairs that make sense. */
function formOf(number: number, kind: (typeof KINDS)[number]): Form {
  const form = FORMS[number % FORMS.length]!;
  if (form === "visitor" && kind === "writes") return "operations";
  return form === "longLookup" && kind !== "scans" && kind !== "indexes" ? "plain" : form;
}

/** A visitor only reads. Under a long lookup, a query names its teams, and a hidden one too. */
function callsUnder(form: Form, call: RuledCall): RuledCall[] {
  if (form === "visitor") return READS.includes(call.method) ? [call] : [];
  if (form !== "longLookup" || call.method === "get" || call.method === "delete") return [call];
  if (!QUERIES.includes(call.method)) return [];
  const team = { $in: ["red", "green", "blue"] };
  return [{ ...call, filter: documentOf([["team", team], ...entriesIn(call.filter)]) }];
}

/** It mixes the members of other documents, so the drawn filters match it as often as those. */
function drawHidden(random: Random, models: readonly DocumentValue[], at: number): DocumentValue {
  const members = [
    ...entriesIn(pick(random, models)),
    ...entriesIn(pick(random, models)).filter(() => random.chance(0.4)),
  ];
  return documentOf([
    ...members,
    ["_id", `${HIDDEN}${at}`],
    ["team", pick<DocumentValue>(random, ["blue", "black", ["blue", "black"]])],
    ["secret", HIDDEN],
    // A sort by both of these fails, because they are parallel arrays.
    ["left", [1, 2]],
    ["right", [3, 4]],
    ...entriesIn(HIDDEN_FIELDS),
  ]);
}

/** A unique index always has the team, as the guide advises. */
function withTeam(random: Random, call: RuledCall): RuledCall {
  const fields = entriesIn(call.operand);
  if (call.options?.["unique"] !== true && random.chance(0.4)) return call;
  return {
    ...call,
    operand: documentOf(fields.toSpliced(pick(random, [0, 0, fields.length]), 0, ["team", 1])),
  };
}

function settled(random: Random, call: RuledCall): RuledCall {
  const { collation: _collation, upsert, ...rest } = call.options ?? {};
  // Each store would generate another id.
  const hasId = entriesIn(call.filter).some(([name]) => name === "_id");
  const options = { ...rest, ...(upsert === true && hasId && { upsert }) };
  const isOrdered =
    call.method === "find" ? !needsIndex(call as Call) : isSingleWrite(call as Call);
  const operations = call.operations?.map((each) => settled(random, each) as Call);
  // MongoDB's deleteOne takes no sort.
  if (call.method === "deleteOne") return { ...call, method: "deleteMany", options };
  if (!isOrdered) return { ...call, options, ...(operations && { operations }) };
  const method = call.method === "find" && random.chance(0.1) ? "page" : call.method;
  return { ...call, method, options: { ...options, sort: thenById(rest["sort"]) } };
}

/** A call that aims at hidden documents. */
function drawProbe(random: Random): RuledCall {
  const _id = `${HIDDEN}${random.below(10)}`;
  const failsOnHidden = { $expr: { $toInt: "$secret" } };
  const filter = pick<DocumentValue>(random, [
    { _id },
    { _id: { $gte: HIDDEN, $lt: `${HIDDEN}z` } },
    { team: "blue" },
    { secret: HIDDEN },
    failsOnHidden,
    { _id, ...failsOnHidden },
  ]);
  return pick<RuledCall>(random, [
    { method: pick(random, ["get", "delete"] as const), operand: _id },
    {
      method: pick(random, ["find", "countDocuments", "deleteMany", "findOneAndDelete"] as const),
      filter,
    },
    {
      method: pick(random, ["updateOne", "updateMany", "findOneAndUpdate"] as const),
      filter,
      operand: { $set: { team: "red" } },
    },
    { method: "find", filter: {}, options: { sort: { left: 1, right: 1, _id: 1 }, limit: 3 } },
    { method: "distinct", operand: pick(random, ["team", "_id", "secret"]) },
    {
      method: "aggregate",
      // An array would sort by its least element, and tie with that team. A document has no ties.
      operand: [{ $group: { _id: { team: "$team" }, n: { $sum: 1 } } }, { $sort: { _id: 1 } }],
    },
    { method: "aggregate", operand: [{ $sample: { size: 50 } }, { $count: "n" }] },
    { method: "aggregate", operand: drawJoin(random, filter) },
    { method: "aggregate", operand: drawJoin(random, {}) },
  ]);
}

/** A join whose keys are those of hidden documents too. */
function drawJoin(random: Random, filter: DocumentValue): DocumentValue[] {
  const keys = ["red", "blue", HIDDEN, `${HIDDEN}${random.below(10)}`];
  const foreignField = pick(random, ["team", "_id", "secret"]);
  const pipeline = [{ $match: filter }];
  return [
    { $set: { keys } },
    ...(random.chance(0.5) ? [{ $unwind: "$keys" }] : []),
    { $lookup: { from: SELF, localField: "keys", foreignField, pipeline, as: "j" } },
    { $unwind: "$j" },
    { $group: { _id: "$j._id", n: { $sum: 1 } } },
    { $sort: { _id: 1 } },
  ];
}
