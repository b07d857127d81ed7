/** The stages that close gaps in a series: `$densify` adds the missing documents, and `$fill` the missing values. */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  documentOf,
  entriesOf,
  isDate,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon, quote } from "@kvs/env/internal";
import { collate } from "../../language/collation/collation.ts";
import {
  type NumberValue,
  exactLong,
  isNumber,
  numberType,
  plus,
} from "../../language/expression/arithmetic.ts";
import { UNITS, addMonths, checkedDate } from "../../language/expression/calendar.ts";
import { type Value, isArray, isNullish } from "../../language/expression/evaluation.ts";
import { Call, errorAt } from "../../language/expression/operator.ts";
import { compileReshape } from "../../language/expression/reshape.ts";
import { type SortKey } from "../../language/sort/sort-key.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type GivenStage, type Stage, type StageCall, type Stages, mapped } from "./stage.ts";
import { BY_KEY, sorted } from "./stream-stages.ts";

export const GAP_STAGES: Stages = { $densify: densify, $fill: fill };

/**
 * The most documents that one `$densify` may add, as in MongoDB. The limit also ends the endless loop that results from
 * a step too small to change a double.
 */
const MADE_MAX = 500_000;

/** A value of the field that is densified. */
type Point = NumberValue | Date;

interface Range {
  readonly bounds: "full" | "partition" | readonly [Point, Point];
  /** Checks a value of the field. */
  pointOf(value: DocumentValue): Point;
  after(point: Point): Point;
}

/** The position of a document in the series: its partition, and its value of the densified field. */
interface Place {
  /** The document's values of `partitionByFields`, keyed by path. Missing fields are left out. */
  readonly partition: AnyDocument;
  readonly point: Point | undefined;
}

function densify(call: StageCall): Stage {
  const { run, at, within } = call;
  const members = call.members(["field", "range"], ["partitionByFields"]);
  const path = call.path(members.get("field"), "field");
  const partitionPaths = partitionFields(call, members).map((each) => call.path(each, "a field"));
  if (partitionPaths.some((other) => other.every((name, depth) => name === (path[depth] ?? name))))
    throw call.malformed('"field" must not overlap a field in "partitionByFields"', 8_993_000);
  const range = rangeOf(new Call("range", members.get("range")!, `${at}.range`, call.compiler));
  if (range.bounds === "partition" && partitionPaths.length === 0)
    throw call.malformed(
      'bounds: "partition" requires "partitionByFields"; add it, or use bounds: "full"',
      5_733_408,
    );
  const placeOf = (document: StoredDocument): Soon<Place> =>
    call.read(document, ({ root }) => {
      const value = valueAt(root, path);
      const fields = partitionPaths.map((each) => [each.join("."), valueAt(root, each)] as const);
      return {
        partition: documentOf(
          fields.filter((field): field is [string, DocumentValue] => field[1] !== undefined),
        ),
        point: isNullish(value) ? undefined : range.pointOf(value),
      };
    });
  const make = makerOf(call, [...partitionPaths, path]);
  return async function* (input) {
    const gaps = new Gaps(call, range, partitionPaths.length === 0);
    const keyOf = async (document: StoredDocument): Promise<SortKey> => {
      const { partition, point } = await placeOf(document);
      if (point !== undefined) gaps.note(point);
      return [collate(partition, within.collation), point ?? null];
    };
    for await (const documents of sorted(input, run, { sort: [BY_KEY, BY_KEY], keyOf })) {
      const parts: Iterable<Place | StoredDocument>[] = [];
      for (const document of documents)
        parts.push(gaps.before(await placeOf(document)), [document]);
      yield* mapped([chained(parts)], run, (each) => ("data" in each ? each : make(each)));
    }
    yield* mapped([gaps.rest()], run, make);
  };
}

function* chained<T>(parts: readonly Iterable<T>[]): Iterable<T> {
  for (const part of parts) yield* part;
}

function valueAt(root: DocumentValue, path: readonly string[]): Value {
  return path.reduce<Value>(
    (value, name) => (isDocument(value) ? memberOf(value, name) : undefined),
    root,
  );
}

/**
 * Returns a function that makes the document for a missing place.
 *
 * @param paths The paths of the partition's fields, followed by the path of the densified field.
 */
function makerOf(
  { run, at, within }: StageCall,
  paths: readonly (readonly string[])[],
): (place: Place) => Soon<StoredDocument> {
  const texts = paths.map((path) => path.join("."));
  const names = texts.map((_, field) => `field${field}`);
  const $set = documentOf(texts.map((text, field) => [text, `$$${names[field]}`]));
  const set = compileReshape({ $set }, at, { variables: names });
  return ({ partition, point }) => {
    const values = [...texts.slice(0, -1).map((text) => memberOf(partition, text)), point];
    const variables = new Map(values.map((value, field) => [names[field]!, value!]));
    return run.encode(set({}, { ...within.scope, variables }), at);
  };
}

/** Takes the places of the existing documents in sorted order, and yields the places that are missing between them. */
class Gaps {
  readonly #call: StageCall;
  readonly #range: Range;
  #least: Point | undefined;
  #greatest: Point | undefined;
  /** The partition of the last point. */
  #partition: AnyDocument | undefined;
  /** The next point of that partition that no document has. */
  #next: Point | undefined;
  #made = 0;

  /**
   * @param isOnePartition True if the stage has no `partitionByFields`. Explicit bounds are then filled even if the
   *   input is empty.
   */
  constructor(call: StageCall, range: Range, isOnePartition: boolean) {
    this.#call = call;
    this.#range = range;
    if (isOnePartition && typeof range.bounds !== "string")
      [this.#partition, this.#next] = [{}, range.bounds[0]];
  }

  /** Records the least and the greatest point. The sort calls it for every point, before the first call of `before`. */
  note(point: Point): void {
    if (this.#least === undefined || compareValues(point, this.#least) < 0) this.#least = point;
    if (this.#greatest === undefined || compareValues(point, this.#greatest) > 0)
      this.#greatest = point;
  }

  *before({ partition, point }: Place): Iterable<Place> {
    if (point === undefined) return;
    const { bounds } = this.#range;
    const { collation } = this.#call.within;
    if (
      this.#partition === undefined ||
      compareValues(collate(partition, collation), collate(this.#partition, collation)) !== 0
    ) {
      yield* this.rest();
      this.#partition = partition;
      this.#next =
        typeof bounds === "string" ? { full: this.#least, partition: point }[bounds] : bounds[0];
    }
    const isWithin = typeof bounds === "string" || compareValues(point, bounds[1]) < 0;
    yield* this.#until(isWithin ? point : bounds[1], 0);
    if (compareValues(this.#next, point) === 0) this.#next = this.#range.after(this.#next!);
  }

  /** Yields the places that are missing at the end of the current partition. An explicit upper bound is excluded. */
  *rest(): Iterable<Place> {
    const { bounds } = this.#range;
    if (this.#partition === undefined || bounds === "partition") return;
    yield* bounds === "full" ? this.#until(this.#greatest!, 1) : this.#until(bounds[1], 0);
  }

  /** @param isEndIncluded 1 if `end` itself may be yielded, and 0 if not. */
  *#until(end: Point, isEndIncluded: number): Iterable<Place> {
    while (Math.sign(compareValues(this.#next, end)) < isEndIncluded) {
      if (++this.#made > MADE_MAX) {
        const problem = `the stage would generate more than ${MADE_MAX} documents; use a larger step or narrower bounds`;
        throw errorAt("QUERY_TOO_LARGE", this.#call.at, problem, 5_897_900);
      }
      yield { partition: this.#partition!, point: this.#next };
      this.#next = this.#range.after(this.#next!);
    }
  }
}

function rangeOf(call: Call): Range {
  const members = call.members(["step", "bounds"], ["unit"]);
  const step = members.get("step");
  if (!isNumber(step) || compareValues(step, 0) <= 0)
    throw call.malformed('"step" must be a positive number', isNumber(step) ? 5_733_401 : 14);
  const hasUnit = members.has("unit");
  return {
    after: hasUnit
      ? dateStep(call, step, members.get("unit"))
      : (point) => plus(point as NumberValue, step),
    bounds: boundsOf(call, members.get("bounds"), hasUnit ? undefined : step),
    pointOf(value) {
      if (hasUnit ? isDate(value) : isNumber(value)) return value as Point;
      const mongoCode = isNumber(value) || isDate(value) ? 6_053_600 : 5_733_201;
      throw call.needs(
        hasUnit ? 'a date when "unit" is set' : 'a number when "unit" is not set',
        value,
        mongoCode,
      );
    },
  };
}

function dateStep(call: Call, step: NumberValue, name: Value): Range["after"] {
  const [unit, count] = [UNITS.get(name as string), Number(exactLong(step))];
  if (unit === undefined)
    throw call.malformed(`"unit" must be one of ${[...UNITS.keys()].join(", ")}`, 9);
  if (Number.isNaN(count))
    throw call.malformed(
      '"step" must be an integer when "unit" is set; use a smaller unit',
      6_586_400,
    );
  return (point) =>
    checkedDate(addMonths(point as Date, count * unit.months) + count * unit.ms, call);
}

/** @param step The step of a numeric range, or `undefined` for a range of dates. */
function boundsOf(call: Call, given: Value, step: NumberValue | undefined): Range["bounds"] {
  if (given === "full" || given === "partition") return given;
  if (!isArray(given) || given.length !== 2)
    throw call.malformed(
      '"bounds" must be "full", "partition" or an array of two values',
      isArray(given) ? 5_733_403 : 5_946_802,
    );
  if (compareValues(given[0], given[1]) > 0)
    throw call.malformed('"bounds" must be in ascending order', 5_733_402);
  if (!given.every(isNumber) && !given.every(isDate))
    throw call.malformed('"bounds" must be two numbers or two dates', 5_733_406);
  checkStep(call, given, step);
  return given as readonly [Point, Point];
}

function checkStep(call: Call, bounds: readonly Point[], step: NumberValue | undefined): void {
  if (isDate(bounds[0]) !== (step === undefined))
    throw call.malformed(
      '"unit" is required for date bounds, and not allowed for numeric bounds',
      step === undefined ? 5_733_409 : 5_733_410,
    );
  if (
    step !== undefined &&
    bounds.some((bound) => numberType(bound as NumberValue) !== numberType(step))
  )
    throw call.malformed('"step" and "bounds" must have the same numeric type', 5_876_900);
}

function partitionFields(
  call: StageCall,
  members: ReadonlyMap<string, DocumentValue>,
): readonly string[] {
  const fields = members.get("partitionByFields") ?? [];
  if (isArray(fields) && fields.every((each) => typeof each === "string")) return fields;
  throw call.malformed('"partitionByFields" must be an array of field paths', 14);
}

const METHODS: ReadonlyMap<Value, string> = new Map([
  ["locf", "$locf"],
  ["linear", "$linearFill"],
]);

/**
 * Compiles `$fill` to two stages: `$setWindowFields` for the fields with a `method`, then `$set` for those with a
 * `value`.
 */
function fill(call: StageCall): Promise<Stage> {
  const members = call.members(["output"], ["partitionBy", "partitionByFields", "sortBy"]);
  const fields = partitionFields(call, members).map(
    (path) => `$${call.outputPath(path, "a field").join(".")}`,
  );
  if (members.has("partitionBy") && members.has("partitionByFields"))
    throw call.malformed(
      'specify either "partitionBy" or "partitionByFields", not both',
      6_050_204,
    );
  const [computed, given] = fillersOf(call, members.get("output"));
  const $setWindowFields = {
    partitionBy:
      members.get("partitionBy") ??
      documentOf(fields.map((path, field) => [`field${field}`, path])),
    ...(members.has("sortBy") && { sortBy: members.get("sortBy")! }),
    output: documentOf(computed),
  };
  const stages: GivenStage[] = [];
  if (computed.length > 0)
    stages.push({ name: "$setWindowFields", operand: $setWindowFields, at: call.at });
  if (given.length > 0)
    stages.push({ name: "$set", operand: documentOf(given), at: `${call.at}.$set` });
  return call.within.compile(stages, call.within).then(({ stage }) => stage);
}

type Fields = [string, DocumentValue][];

function fillersOf(call: StageCall, output: Value): [computed: Fields, given: Fields] {
  const fields = isDocument(output) ? entriesOf(output) : [];
  if (fields.length === 0)
    throw call.malformed('"output" must be an object with at least one field', 6_050_203);
  const [computed, given]: [Fields, Fields] = [[], []];
  for (const [path, filler] of fields) {
    const [only, other] = isDocument(filler) ? entriesOf(filler) : [];
    if (only === undefined || other !== undefined)
      throw call.malformed(
        `${quote(path)} must have either "value" or "method"`,
        isDocument(filler) ? 6_050_201 : 6_050_200,
      );
    if (only[0] === "value") given.push([path, { $ifNull: [`$${path}`, only[1]] }]);
    else if (only[0] === "method" && METHODS.has(only[1]))
      computed.push([path, { [METHODS.get(only[1])!]: `$${path}` }]);
    else throw call.malformed('"method" must be "locf" or "linear"', 6_050_202);
  }
  return [computed, given];
}
