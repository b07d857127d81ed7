/** Operators on dates and timestamps. */
import {
  type DocumentValue,
  ObjectId,
  Timestamp,
  entriesOf,
  isDate,
  isDocument,
  toDate,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { exactLong } from "./arithmetic.ts";
import {
  DATE_PARTS,
  DAY_MS,
  DAY_NAMES,
  UNITS,
  UTC,
  WEEK_MS,
  type Unit,
  type Zone,
  addMonths,
  checkedDate,
  checkedMs,
  dayStart,
  fromLocal,
  isoDayStart,
  zoneReader,
} from "./calendar.ts";
import { ISO_FORMAT, formatDate, parseDate, unknownSpecifier } from "./date-text.ts";
import { type Evaluation, type Evaluator, type Value, isArray, isNullish } from "./evaluation.ts";
import { type Call, type Operator, type Operators, unaryOrNull } from "./operator.ts";

export const DATE_OPERATORS: Operators = {
  ...Object.fromEntries(
    Object.entries(DATE_PARTS).map(([name, read]) => [`$${name}`, datePart(name, read)]),
  ),
  $dateToParts: dated(["date"], ["iso8601"], toParts),
  $dateFromParts: fromParts,
  $dateToString: toText,
  $dateFromString: fromText,
  $dateAdd: shifting(1),
  $dateSubtract: shifting(-1),
  $dateDiff: dated(["startDate", "endDate", "unit"], ["startOfWeek"], difference, ["startOfWeek"]),
  $dateTrunc: dated(["date", "unit"], ["binSize", "startOfWeek"], truncate, ["startOfWeek"]),
  $currentDate: (call) => {
    call.nothing();
    return (run) => toDate(run.scope.nowMs);
  },
  $tsSecond: unaryOrNull((value, call) => BigInt(timestampOf(value, call).t)),
  $tsIncrement: unaryOrNull((value, call) => BigInt(timestampOf(value, call).i)),
};

/** What an operator on dates costs, in steps, and one that reads or writes a text. */
const DATE_STEPS = 32;
const DATE_TEXT_STEPS = 64;

/** 1 January 2000, a Saturday. */
const ORIGIN_MS = 946_684_800_000;

/** The values of the arguments that a call has, by name. */
type Given = ReadonlyMap<string, Value>;

/**
 * An operator with named arguments and a `timezone`, which gives `null` if one of them is `null` or missing.
 *
 * @param weekly Arguments that count only if the unit is the week.
 */
function dated(
  required: readonly string[],
  optional: readonly string[],
  apply: (given: Given, zone: Zone, call: Call) => Value,
  weekly: readonly string[] = [],
): Operator {
  return (call) => {
    const named = [...call.members(required, [...optional, "timezone"])].map(
      ([name, argument]) => ({ name, evaluate: call.compile(argument, name) }),
    );
    call.compiler.addSteps(DATE_STEPS);
    const zoneOf = zoneReader(call);
    // Each evaluation overwrites all entries, which is several times faster than filling a new map.
    const given = new Map<string, Value>();
    const isNull = ({ name }: (typeof named)[number]): boolean =>
      isNullish(given.get(name)) && (given.get("unit") === "week" || !weekly.includes(name));
    return (run) => {
      let hasNull = false;
      for (const { name, evaluate } of named) {
        const value = evaluate(run);
        given.set(name, value);
        hasNull ||= isNullish(value);
      }
      if (hasNull && named.some(isNull)) return null;
      const timezone = given.get("timezone");
      return apply(given, timezone === undefined ? UTC : zoneOf(timezone, run), call);
    };
  };
}

const NO_DATE_CODES: Readonly<Record<string, number>> = {
  $dateAdd: 5_166_403,
  $dateSubtract: 5_166_403,
  $dateDiff: 5_166_307,
  $dateTrunc: 5_166_307,
};

function msOf(value: Value, call: Call): number {
  if (isDate(value)) return value.getTime();
  if (value instanceof Timestamp) return value.t * 1000;
  if (value instanceof ObjectId) return value.getTimestamp().getTime();
  throw call.needs("a date, a timestamp or an ObjectId", value, NO_DATE_CODES[call.name] ?? 16_006);
}

function localOf(utcMs: number, zone: Zone, call: Call): Date {
  return checkedDate(utcMs + zone.offsetMs(utcMs), call);
}

function timestampOf(value: DocumentValue, call: Call): Timestamp {
  if (!(value instanceof Timestamp)) throw call.needs("a timestamp", value);
  return value;
}

function datePart(name: string, read: (local: Date) => number): Operator {
  const partOf = (local: Date, call: Call): Value => {
    const part = read(local);
    if (Number.isNaN(part))
      throw call.failed(
        "the date is out of range: its year begins or ends outside the supported range of dates",
      );
    return name === "isoWeekYear" ? BigInt(part) : part;
  };
  const zoned = dated(["date"], [], (given, zone, call) =>
    partOf(localOf(msOf(given.get("date"), call), zone, call), call),
  );
  const plain = unaryOrNull((value, call) => partOf(toDate(msOf(value, call)), call));
  return (call) => {
    const isNamed =
      isDocument(call.operand) && entriesOf(call.operand)[0]?.[0].startsWith("$") !== true;
    if (isArray(call.operand) && call.operand.length !== 1)
      throw call.malformed(`expected 1 argument, but got ${call.operand.length}`, 40_536);
    call.compiler.addSteps(4);
    return isNamed ? zoned(call) : plain(call);
  };
}

function toParts(given: Given, zone: Zone, call: Call): Value {
  const isIso = given.get("iso8601") ?? false;
  if (typeof isIso !== "boolean") throw call.needs('a boolean for "iso8601"', isIso, 40_521);
  const local = localOf(msOf(given.get("date"), call), zone, call);
  const day = isIso
    ? (["isoWeekYear", "isoWeek", "isoDayOfWeek"] as const)
    : (["year", "month", "dayOfMonth"] as const);
  const names = [...day, "hour", "minute", "second", "millisecond"] as const;
  return Object.fromEntries(
    names.map((name) => [name === "dayOfMonth" ? "day" : name, DATE_PARTS[name](local)]),
  );
}

const CALENDAR_NAMES = ["year", "month", "day"] as const;
const ISO_NAMES = ["isoWeekYear", "isoWeek", "isoDayOfWeek"] as const;

function fromParts(call: Call): Evaluator {
  const times = ["hour", "minute", "second", "millisecond"];
  const members = call.members([], [...CALENDAR_NAMES, ...ISO_NAMES, ...times, "timezone"]);
  const isIso = members.has("isoWeekYear");
  const [year, larger, smaller] = isIso ? ISO_NAMES : CALENDAR_NAMES;
  const compose = (given: Given, zone: Zone): Value => {
    const part = (name: string, usual: number, min = -32_768, max = 32_767): number => {
      const value = Number(exactLong(given.get(name) ?? usual));
      if (value >= min && value <= max) return value;
      const outOfRange = name === "year" ? 40_523 : name === year ? 31_095 : 31_034;
      throw call.needs(
        `an integer from ${min} to ${max} for "${name}"`,
        given.get(name),
        Number.isNaN(value) ? 40_515 : outOfRange,
      );
    };
    const day = (isIso ? isoDayStart : dayStart)(
      part(year, 0, 1, 9999),
      part(larger, 1),
      part(smaller, 1),
    );
    const seconds =
      part("hour", 0) * 3600 + part("minute", 0) * 60 + part("second", 0, -Infinity, Infinity);
    const localMs = day + seconds * 1000 + part("millisecond", 0, -Infinity, Infinity);
    return checkedDate(fromLocal(localMs, zone, localMs + DAY_MS), call);
  };
  return dated([year], [larger, smaller, ...times], compose)(call);
}

/** Compiles an optional argument that names a zone. The result is `undefined` if it is `null`. */
function zoneArgument(
  timezone: Evaluator | undefined,
  call: Call,
): (run: Evaluation) => Zone | undefined {
  if (timezone === undefined) return () => UTC;
  const zoneOf = zoneReader(call);
  return (run) => {
    const value = timezone(run);
    return isNullish(value) ? undefined : zoneOf(value, run);
  };
}

/** Compiles an optional format. The result is `null` if it is `null` or missing. */
function formatArgument(
  format: Evaluator | undefined,
  call: Call,
): (run: Evaluation) => string | null | undefined {
  if (format === undefined) return () => undefined;
  const isConstant = call.compiler.constantOf(format) !== undefined;
  let constant: string | undefined;
  return (run) => {
    const value = format(run);
    if (isNullish(value)) return null;
    if (typeof value === "string") run.spend(value.length * 2);
    const text = constant ?? checkedFormat(value, call);
    if (isConstant) constant = text;
    return text;
  };
}

function checkedFormat(value: DocumentValue, call: Call): string {
  const text = call.text(value, call.name === "$dateToString" ? 18_533 : 40_684);
  const unknown = unknownSpecifier(text, call.name === "$dateToString" ? "write" : "read");
  if (unknown !== undefined) {
    throw call.failed(
      `invalid format specifier ${quote(unknown)}; use %% for a literal percent sign`,
      unknown === "%" ? 18_535 : 18_536,
    );
  }
  return text;
}

function toText(call: Call): Evaluator {
  const { date, format, timezone, onNull } = call.named(["date"], ["format", "timezone", "onNull"]);
  call.compiler.addSteps(DATE_TEXT_STEPS);
  const formatIn = formatArgument(format, call);
  const zoneIn = zoneArgument(timezone, call);
  return (run) => {
    const value = date(run);
    const written = formatIn(run);
    const zone = zoneIn(run);
    if (isNullish(value)) return onNull === undefined ? null : onNull(run);
    if (zone === undefined || written === null) return null;
    const ms = msOf(value, call);
    const offsetMs = checkedMs(ms + zone.offsetMs(ms), call) - ms;
    const text = formatDate(
      ms,
      written ?? (zone.isUtc ? ISO_FORMAT : ISO_FORMAT.slice(0, -1)),
      offsetMs,
    );
    if (text === undefined) throw call.needs("a date in the years 0 to 9999", value, 18_537);
    return text;
  };
}

function fromText(call: Call): Evaluator {
  const { dateString, format, timezone, onNull, onError } = call.named(
    ["dateString"],
    ["format", "timezone", "onNull", "onError"],
  );
  call.compiler.addSteps(DATE_TEXT_STEPS);
  const formatIn = formatArgument(format, call);
  const zoneIn = zoneArgument(timezone, call);
  return (run) => {
    const value = dateString(run);
    const written = formatIn(run);
    const zone = zoneIn(run);
    if (isNullish(value)) return onNull === undefined ? null : onNull(run);
    if (typeof value === "string") {
      if (zone === undefined || written === null) return null;
      const ms = parseDate(value, written, zone);
      if (ms !== undefined) return checkedDate(ms, call);
    }
    if (onError !== undefined) return onError(run);
    throw call.needs('a valid date string (without a time zone if "timezone" is set)', value, 241);
  };
}

function unitOf(given: Given, call: Call): Unit {
  const name = call.text(given.get("unit"), 5_439_013);
  const unit = UNITS.get(name);
  if (unit === undefined)
    throw call.failed(
      `unknown time unit ${quote(name)}; expected one of ${[...UNITS.keys()].join(", ")}`,
      9,
    );
  return unit;
}

function isOfClock({ months, ms }: Unit): boolean {
  return months === 0 && ms < DAY_MS;
}

function shifting(sign: 1 | -1): Operator {
  return dated(["startDate", "unit", "amount"], [], (given, zone, call) => {
    const [start, unit] = [msOf(given.get("startDate"), call), unitOf(given, call)];
    const amount = sign * Number(exactLong(given.get("amount")));
    if (Number.isNaN(amount))
      throw call.needs('an integer for "amount"', given.get("amount"), 5_166_405);
    if (isOfClock(unit)) return checkedDate(start + amount * unit.ms, call);
    const local = localOf(start, zone, call);
    const shifted =
      unit.months === 0
        ? local.getTime() + amount * unit.ms
        : addMonths(local, amount * unit.months);
    return checkedDate(fromLocal(shifted, zone, start), call);
  });
}

/** The local time from which units are counted: 1 January 2000, for weeks their first start from then on. */
function originOf(given: Given, unit: Unit, call: Call): number {
  if (unit.ms !== WEEK_MS) return ORIGIN_MS;
  const name = call.text(given.get("startOfWeek") ?? "sunday", 5_439_015);
  const wanted = name.slice(0, 10).toLowerCase();
  const day = DAY_NAMES.findIndex((each) => each === wanted || each.slice(0, 3) === wanted);
  if (day < 0)
    throw call.failed(
      `unknown day of the week ${quote(name)}; use a name such as "monday"`,
      5_439_016,
    );
  return ORIGIN_MS + ((day + 1) % 7) * DAY_MS;
}

/** The number of the unit that holds a local time. */
function unitsSince(origin: number, local: Date, unit: Unit): number {
  if (unit.months === 0) return Math.floor((local.getTime() - origin) / unit.ms);
  return Math.floor(((local.getUTCFullYear() - 2000) * 12 + local.getUTCMonth()) / unit.months);
}

/** Counts the boundaries of units between two moments. */
function difference(given: Given, zone: Zone, call: Call): Value {
  const [start, end] = [msOf(given.get("startDate"), call), msOf(given.get("endDate"), call)];
  const unit = unitOf(given, call);
  if (unit.ms === 1) return BigInt(end) - BigInt(start);
  const origin = originOf(given, unit, call);
  const [from, to] = [localOf(start, zone, call), localOf(end, zone, call)];
  const shift = isOfClock(unit)
    ? Math.trunc((zone.offsetMs(start) - zone.offsetMs(end)) / unit.ms)
    : 0;
  return BigInt(unitsSince(origin, to, unit) - unitsSince(origin, from, unit) + shift);
}

function truncate(given: Given, zone: Zone, call: Call): Value {
  const [ms, unit] = [msOf(given.get("date"), call), unitOf(given, call)];
  const size = Number(exactLong(given.get("binSize") ?? 1));
  if (!(size >= 1))
    throw call.needs(
      'a positive integer for "binSize"',
      given.get("binSize"),
      size < 1 ? 5_439_018 : 5_439_017,
    );
  const origin = originOf(given, unit, call);
  if (isOfClock(unit)) {
    const [from, binMs] = [fromLocal(origin, zone), size * unit.ms];
    return checkedDate(from + Math.floor((ms - from) / binMs) * binMs, call);
  }
  const units = Math.floor(unitsSince(origin, localOf(ms, zone, call), unit) / size) * size;
  const localMs =
    unit.months === 0 ? origin + units * unit.ms : dayStart(2000, 1 + units * unit.months, 1);
  return checkedDate(fromLocal(localMs, zone), call);
}
