/**
 * The stages that group documents by ranges of a value. `$bucket` takes the boundaries from the user. `$bucketAuto`
 * chooses them so that each range has about the same number of documents.
 */
import {
  type DocumentValue,
  compareValues,
  entriesOf,
  isDocument,
  valueRank,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { collate } from "../../language/collation/collation.ts";
import { asDouble, intOrLong, isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import {
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "../../language/expression/evaluation.ts";
import { type SortKey } from "../../language/sort/sort-key.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { firstIndex } from "./accumulators.ts";
import { COUNT, Grouping, Groups, grouping, thenSorted } from "./group.ts";
import { type Stage, type StageCall, type Stages, mapped } from "./stage.ts";
import { BY_KEY, sorted } from "./stream-stages.ts";

export const BUCKET_STAGES: Stages = { $bucket: bucket, $bucketAuto: bucketAuto };

type Members = ReadonlyMap<string, DocumentValue>;

function groupByOf(call: StageCall, members: Members): Evaluator {
  const given = members.get("groupBy")!;
  const start = isDocument(given) ? entriesOf(given)[0]?.[0] : given;
  if (typeof start !== "string" || !start.startsWith("$"))
    throw call.malformed(
      '"groupBy" must be a field path such as "$field", or an operator expression',
      call.name === "$bucket" ? 40_202 : 40_239,
    );
  const evaluate = call.compile(given, "groupBy");
  return (run) => run.weigh(evaluate(run));
}

function outputOf(call: StageCall, members: Members): Grouping {
  const output = members.get("output");
  if (output === undefined) return new Grouping(call, COUNT);
  const isAuto = call.name === "$bucketAuto";
  if (!isDocument(output))
    throw call.malformed('"output" must be an object', isAuto ? 40_244 : 40_196);
  const fields = entriesOf(output);
  if (!isAuto && fields.some(([name]) => name === "_id"))
    throw call.malformed(
      `"output" cannot have a field named _id, which holds the bucket's lower boundary; choose another name`,
      15_948,
    );
  return new Grouping(call, isAuto && fields.length === 0 ? COUNT : fields);
}

function compare(
  { within: { collation } }: StageCall,
  left: DocumentValue,
  right: DocumentValue,
): number {
  return compareValues(collate(left, collation), collate(right, collation));
}

function bucket(call: StageCall): Stage {
  const members = call.members(["groupBy", "boundaries"], ["default", "output"]);
  const [groupBy, fields] = [groupByOf(call, members), outputOf(call, members)];
  const boundaries = boundariesOf(call, members.get("boundaries")!);
  const other = members.has("default")
    ? call.constant(members.get("default")!, "default", 40_195)
    : undefined;
  const isWithin =
    other !== undefined &&
    compare(call, other, boundaries[0]!) >= 0 &&
    compare(call, other, boundaries.at(-1)!) < 0;
  if (isWithin)
    throw call.malformed(
      '"default" must be less than the lowest boundary, or at least the highest boundary',
      40_199,
    );
  const id: Evaluator = (run) => {
    const value = groupBy(run);
    const above = firstIndex(
      boundaries.length,
      (at) => call.compiler.compare(value, boundaries[at], run) < 0,
    );
    if (above > 0 && above < boundaries.length) return boundaries[above - 1];
    if (other !== undefined) return other;
    throw call.failed(
      'a value is outside the boundaries; set "default" to collect such values',
      40_066,
    );
  };
  return thenSorted(call, grouping(fields, id), { _id: 1 });
}

function boundariesOf(call: StageCall, given: DocumentValue): readonly DocumentValue[] {
  if (!isArray(given) || given.length < 2)
    throw call.malformed(
      '"boundaries" must be an array of at least two values',
      isArray(given) ? 40_192 : 40_200,
    );
  const boundaries = given.map((each) => call.constant(each, "a boundary", 40_191) ?? null);
  for (const [at, upper] of boundaries.slice(1).entries()) {
    if (valueRank(boundaries[at]) !== valueRank(upper))
      throw call.malformed('"boundaries" must all be numbers, or all have the same type', 40_193);
    if (compare(call, boundaries[at]!, upper) >= 0)
      throw call.malformed('"boundaries" must be in strictly ascending order', 40_194);
  }
  return boundaries;
}

function bucketAuto(call: StageCall): Stage {
  const { run, at, within } = call;
  const members = call.members(["groupBy", "buckets"], ["granularity", "output"]);
  const count = call.int(members.get("buckets"), [40_241, 40_242]);
  if (count < 1)
    throw call.malformed(`"buckets" must be a positive integer, but got ${count}`, 40_243);
  const rounding = members.has("granularity")
    ? roundingOf(call, members.get("granularity"))
    : undefined;
  const [groupBy, fields] = [groupByOf(call, members), outputOf(call, members)];
  const valueOf = (evaluation: Evaluation): DocumentValue => {
    const value = groupBy(evaluation) ?? null;
    if (rounding === undefined || (isNumber(value) && toDouble(value) >= 0)) return value;
    const ofNumber = isNumber(value) && toDouble(value) < 0 ? 40_260 : 40_259;
    throw call.needs(
      'a non-negative number when "granularity" is set',
      value,
      isNumber(value) ? ofNumber : 40_258,
    );
  };
  return async function* (input) {
    const memory = run.memory.reserve(at);
    const cuts = new Cuts(call, count, rounding);
    const keyOf = (document: StoredDocument): Soon<SortKey> => {
      cuts.total++;
      return call.read(document, (evaluation) => [collate(valueOf(evaluation), within.collation)]);
    };
    let current: Groups | undefined;
    const add = async (evaluation: Evaluation): Promise<StoredDocument | undefined> => {
      const range = cuts.add(valueOf(evaluation));
      const ended = range === undefined ? undefined : await current!.resultOf(0, range);
      if (current === undefined || ended !== undefined) {
        memory.release();
        current = new Groups(fields);
        current.start(null);
      }
      memory.add(current.add(0, fields.inputsOf(evaluation)));
      return ended;
    };
    try {
      yield* mapped(sorted(input, run, { sort: [BY_KEY], keyOf }), run, (document) =>
        call.read(document, add),
      );
      if (current !== undefined) yield [await current.resultOf(0, cuts.end())];
    } finally {
      memory.release();
    }
  };
}

/** Cuts ascending values into ranges. Equal values stay together, so there may be fewer ranges than asked for. */
class Cuts {
  /** How many values there are. The sort counts them all before the first call of `add`. */
  total = 0;
  readonly #call: StageCall;
  readonly #count: number;
  readonly #rounding: Rounding | undefined;
  #ended = 0;
  #size = 0;
  #min: DocumentValue = null;
  /** The value from which the upper bound of the current range is rounded. */
  #last: DocumentValue = null;

  constructor(call: StageCall, count: number, rounding: Rounding | undefined) {
    this.#call = call;
    this.#count = count;
    this.#rounding = rounding;
  }

  /** Takes the next value. If that value begins a new range, the result is the range that has just ended. */
  add(value: DocumentValue): DocumentValue | undefined {
    const rounding = this.#rounding;
    if (this.#size === 0) this.#min = rounding?.(value, -1) ?? value;
    const isLast = this.#ended === this.#count - 1;
    if (isLast || this.#size < Math.max(1, Math.round(this.total / this.#count))) {
      this.#size++;
      this.#last = value;
      return undefined;
    }
    const max = rounding?.(this.#last, 1);
    const stays =
      compare(this.#call, value, this.#last) === 0 ||
      (max !== undefined && compareValues(value, max) < 0);
    if (!stays) return this.#cut(value, max);
    if (max === undefined) this.#last = value;
    return undefined;
  }

  #cut(next: DocumentValue, rounded: Value): DocumentValue {
    const isZero = rounded !== undefined && compareValues(rounded, 0) === 0;
    const range = { min: this.#min, max: isZero ? this.#rounding!(next, -1) : (rounded ?? next) };
    [this.#min, this.#last, this.#size] = [range.max, next, 1];
    this.#ended++;
    return range;
  }

  end(): DocumentValue {
    return { min: this.#min, max: this.#rounding?.(this.#last, 1) ?? this.#last };
  }
}

/** Rounds a number to the next preferred number that is strictly above it (1) or below it (-1). Zero stays zero. */
type Rounding = (value: DocumentValue, direction: 1 | -1) => DocumentValue;

const numbers = (list: string): number[] => list.split(" ").map(Number);
const every = (step: number, series: readonly number[]): number[] =>
  series.filter((_, at) => at % step === 0);

/** One decade of each series. Source: ISO 3 (Renard) and IEC 60063 (E). */
const R40 = numbers(
  "100 106 112 118 125 132 140 150 160 170 180 190 200 212 224 236 250 265 280 300 315 335 355 375 400 425 450 475 " +
    "500 530 560 600 630 670 710 750 800 850 900 950",
);
/** This follows MongoDB, whose R80 has only the numbers that R40 lacks, and has 575 where the standard has 580. */
const R80 = numbers(
  "103 109 115 122 128 136 145 155 165 175 185 195 206 218 230 243 258 272 290 307 325 345 365 387 412 437 462 487 " +
    "515 545 575 615 650 690 730 775 825 875 925 975",
);
const E24 = numbers("10 11 12 13 15 16 18 20 22 24 27 30 33 36 39 43 47 51 56 62 68 75 82 91");
const E192 = Array.from({ length: 192 }, (_, at) =>
  at === 185 ? 920 : Math.round(100 * 10 ** (at / 192)),
);

const SERIES: ReadonlyMap<unknown, readonly number[]> = new Map([
  ["R5", numbers("10 16 25 40 63")],
  ["R10", every(4, R40)],
  ["R20", every(2, R40)],
  ["R40", R40.filter((number) => number !== 335)], // as in MongoDB
  ["R80", R80],
  ["1-2-5", numbers("10 20 50")],
  ["E6", every(4, E24)],
  ["E12", every(2, E24)],
  ["E24", E24],
  ["E48", every(4, E192)],
  ["E96", every(2, E192)],
  ["E192", E192],
]);

function roundingOf(call: StageCall, name: Value): Rounding {
  const series = SERIES.get(name);
  if (series === undefined && name !== "POWERSOF2") {
    const known = [...SERIES.keys(), "POWERSOF2"].join(", ");
    throw call.malformed(
      `"granularity" must be one of ${known}`,
      typeof name === "string" ? 40_257 : 40_261,
    );
  }
  return (value, direction) => {
    if (!isNumber(value)) return value;
    const number = toDouble(value);
    if (number === 0 || number === Infinity) return value;
    if (series !== undefined) return asDouble(inSeries(series, number, direction));
    const exponent = Math.log2(number);
    const power = 2 ** (direction === 1 ? Math.floor(exponent) + 1 : Math.ceil(exponent) - 1);
    const isInteger = power >= 1 && power < 2 ** 63;
    return isInteger ? intOrLong(power) : asDouble(power);
  };
}

function inSeries(series: readonly number[], number: number, direction: 1 | -1): number {
  const isBeyond = (preferred: number): boolean =>
    direction === 1 ? preferred > number : preferred >= number;
  // The scale is reached by repeated multiplication or division, because its rounding errors show in the result.
  let [scale, above] = [1, Infinity];
  while (!isBeyond(series[0]! * scale * 10)) scale *= 10;
  for (; scale > 0 && isBeyond(series[0]! * scale); scale /= 10) above = series[0]! * scale;
  const at = firstIndex(series.length, (middle) => isBeyond(series[middle]! * scale));
  if (direction === -1) return series[at - 1]! * scale;
  return at < series.length ? series[at]! * scale : Math.min(above, series[0]! * (scale * 10));
}
