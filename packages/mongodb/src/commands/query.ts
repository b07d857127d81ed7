/** Queries and pipelines, put together from the members of a command. */
import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  bsonTypeOf,
  compareValues,
  entriesIn,
  entriesOf,
  MemberWalk,
  decodeExact,
  encodeDocument,
  isEncodedObject,
} from "@kvs/codec/internal";
import {
  type Aggregation,
  Encoded,
  QUERY_LIMITS,
  type RequestOf,
  aggregateRequest,
} from "@kvs/protocol/internal";
import type { Command, Scope } from "../command.ts";
import { readWhole } from "./cursors.ts";
import { mongoError, unsupported } from "./errors.ts";
import { Members, documentFrom, firstName, firstStage, membersOf } from "./members.ts";

/** What a command says of its query under names of its own. */
export interface QueryParts {
  readonly filter: Uint8Array | undefined;
  readonly projection?: Uint8Array | undefined;
  readonly skip?: number | undefined;
  readonly limit?: number | undefined;
}

const ALL = encodeDocument({});
/** The limit of `findOne`. */
const ONE = encodeDocument(1);
const RANGED_TYPES: ReadonlySet<string> = new Set("int long string objectId date".split(" "));
/** Of a part of a query that the gateway has to decode, which it does within one turn. */
const DECODED_LIMITS = { ...QUERY_LIMITS, maxBytes: 1 << 20 };
/** Half of the values that the database allows in one expression. */
const STAGE_VALUES_MAX = 10_000;

/**
 * A query in the form of `queryDocument`, put together from encoded parts. The database decodes and checks it, over
 * several turns if it is long.
 *
 * @param statement Has sort, hint and collation. It is the command itself, or one entry of its list.
 */
export function queryOf(command: Members, statement: Members, parts: QueryParts): Encoded {
  const { filter = ALL, projection, skip = 0, limit = 0 } = parts;
  const collation = statement.filled("collation");
  const sort = statement.filled("sort");
  const maxTimeMS = command.integer("maxTimeMS") ?? 0;
  const query = documentFrom({
    filter: collation === undefined ? filter : documentFrom({ $collation: filter }),
    collation,
    sort,
    hint: statement.hint(),
    projection,
    skip: unlessZero(skip),
    limit: unlessZero(limit),
    maxTimeMS: unlessZero(maxTimeMS),
    let: command.filled("let"),
    comment: command.stored("comment"),
  });
  return new Encoded(query);
}

/** The same query as a pipeline, which is how a view is read. @param last Stages that follow it. */
export function pipelineOf(
  members: Members,
  { filter, projection, skip = 0, limit = 0 }: QueryParts,
  last: readonly object[] = [],
): Aggregation {
  members.refuse("min", "max");
  const sort = members.filled("sort");
  const isNatural = isNaturalOrder(sort);
  const stages = Object.entries({
    $match: filter,
    $sort: isNatural ? undefined : sort,
    $skip: unlessZero(skip),
    $limit: unlessZero(limit),
    $project: projection,
  }).flatMap(([name, operand]) =>
    operand === undefined ? [] : [documentFrom({ [name]: operand })],
  );
  const options = documentFrom({
    hint: isNatural ? sort : members.hint(),
    collation: members.filled("collation"),
    let: members.filled("let"),
    comment: members.stored("comment"),
    maxTimeMS: unlessZero(members.integer("maxTimeMS") ?? 0),
  });
  return { ...decode(options), pipeline: [...stages.map(decode), ...last] };
}

/** A filter, and the `min` and `max` of its `find`. Unlike `$gte` and `$lt`, they compare values of different types. */
export function withinBounds(
  members: Members,
  filter: Uint8Array | undefined,
): Uint8Array | undefined {
  const min = members.filled("min") && members.value("min");
  const max = members.filled("max") && members.value("max");
  if (min === undefined && max === undefined) return filter;
  requireOrderOfIds(members);
  const [from, to] = [min, max].map((bound) => bound && idIn(bound as AnyDocument));
  const conditions: DocumentObject[] = [];
  if (from !== undefined) conditions.push({ $expr: { $gte: ["$_id", { $literal: from }] } });
  if (to !== undefined) conditions.push({ $expr: { $lt: ["$_id", { $literal: to }] } });
  // No other type lies between two values of one, so the planner can read just that range.
  const [type, other] = [from, to].map((id) => bsonTypeOf(id ?? null));
  if (type === other && RANGED_TYPES.has(type!)) conditions.push({ _id: { $gte: from, $lt: to } });
  return encodeDocument(
    { $and: [decode(filter ?? ALL) as DocumentObject, ...conditions] },
    QUERY_LIMITS,
  );
}

function requireOrderOfIds(members: Members): void {
  const hint = members.hint() && members.value("hint");
  if (hint === undefined)
    throw mongoError("Location51173", '"min" and "max" require an index hint');
  const isOfId = hint === "_id_" || compareValues(hint, { _id: 1 }) === 0;
  if (isOfId && members.filled("collation") === undefined) return;
  const what = '"min" and "max" with a collation, or on any index other than _id';
  throw unsupported(what, "use $gte and $lt");
}

function idIn(bound: AnyDocument): DocumentValue {
  const [only, other] = entriesOf(bound);
  if (only?.[0] === "_id" && other === undefined) return only[1];
  throw mongoError(
    "Location51174",
    '"min" and "max" must have the same fields as the hinted index',
  );
}

function decode(bytes: Uint8Array): object {
  return decodeExact(bytes, DECODED_LIMITS) as object;
}

function isNaturalOrder(sort: Uint8Array | undefined): boolean {
  return sort !== undefined && firstName(sort) === "$natural" && new MemberWalk(sort).count === 1;
}

/** The options of the stage that a pipeline is known to begin with. */
export function optionsOfStage(
  command: Command,
  name: string,
  ifNoDocument: Parameters<typeof mongoError>[0] = "TypeMismatch",
): Members {
  const stage = Members.within(firstStage(command, name)!, "pipeline").only(new Set([name]));
  const options = stage.stored(name);
  if (options !== undefined && isEncodedObject(options)) return Members.within(options, name);
  throw mongoError(ifNoDocument, `the value of ${name} must be a document`);
}

/** The request for a pipeline whose first stage the gateway has answered with these documents. */
export function requestOver(
  command: Command,
  documents: readonly DocumentObject[],
): RequestOf<"aggregate"> {
  const members = membersOf(command);
  const rest = (members.value("pipeline") as object[]).slice(1);
  const given = ["let", "collation"].filter((name) => members.filled(name) !== undefined);
  const request = aggregateRequest("", {
    ...Object.fromEntries(given.map((name) => [name, members.value(name)])),
    pipeline: [...stagesGiving(documents), ...rest],
  });
  if (request.type === "aggregate") return request;
  throw mongoError(
    "CommandNotSupported",
    "a pipeline that reads statistics cannot use $out or $merge",
  );
}

/** Those documents of an answer that a filter matches. The caller has been allowed the answer, and needs no further right. */
export async function matching(
  command: Command,
  { executor, context }: Scope,
  documents: readonly DocumentObject[],
  $match: unknown,
): Promise<Encoded[]> {
  const pipeline = [...stagesGiving(documents), { $match }];
  const plain = aggregateRequest("", { pipeline }) as RequestOf<"aggregate">;
  const request = { ...plain, isOverAnswer: true };
  const found = await readWhole(await executor.execute(request, context), command);
  return found.map(({ data }) => new Encoded(data));
}

/** The first stages of a pipeline over these documents, in their order. One `$documents` would refuse a long list. */
export function stagesGiving(documents: readonly DocumentObject[]): object[] {
  const parts: DocumentObject[][] = [[]];
  let partValues = 0;
  for (const document of documents) {
    const values = valueCount(document);
    if (partValues + values > STAGE_VALUES_MAX) {
      parts.push([]);
      partValues = 0;
    }
    parts.at(-1)!.push(document);
    partValues += values;
  }
  return parts.map(($literal, at) => {
    const stage = { $documents: { $literal } };
    return at === 0 ? stage : { $unionWith: { pipeline: [stage] } };
  });
}

function valueCount(value: DocumentValue): number {
  const parts: DocumentValue[] = Array.isArray(value)
    ? value
    : entriesIn(value).map(([, part]) => part);
  return parts.reduce<number>((count, part) => count + valueCount(part), 1);
}

function unlessZero(number: number): Uint8Array | undefined {
  if (number === 0) return undefined;
  return number === 1 ? ONE : encodeDocument(number);
}

/** A pipeline refuses `undefined`, also within `$literal`. */
export function withoutUndefined(members: DocumentObject): DocumentObject {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined));
}
