/**
 * The types and helpers that the functions of `$setWindowFields` share: the rows of a partition, and the bounds of
 * windows.
 */
import { type DocumentValue, compareValues, isDate } from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { exactInt, isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { UNITS } from "../../language/expression/calendar.ts";
import { compileExpression } from "../../language/expression/compile-expression.ts";
import { type Evaluator, type Value, isArray } from "../../language/expression/evaluation.ts";
import { Call } from "../../language/expression/operator.ts";
import { type SortKey } from "../../language/sort/sort-key.ts";
import { type SortSpec } from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { firstIndex } from "./accumulators.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { type StageCall } from "./stage.ts";

/** A document of a partition. */
export interface Row {
  readonly document: StoredDocument;
  /** The partition's value, and then the key of `sortBy`. */
  readonly key: SortKey;
  /** The document's input to the function of each output field. */
  readonly inputs: readonly Value[];
}

/** One field of the output. */
export interface WindowFunction {
  readonly input: Evaluator;
  /**
   * Returns a function that computes the field at a position. It is called for each position in order, from first to
   * last.
   */
  over(partition: Partition): (position: number) => Soon<Value>;
}

/** What one function sees of the rows. */
export interface Partition {
  readonly rows: readonly Row[];
  /** The function may reserve memory here. The stage releases it when the partition ends. */
  readonly memory: StageMemory;
  inputAt(position: number): Value;
}

/** What a function is compiled with. */
export interface Context {
  readonly stage: StageCall;
  readonly sortBy: SortSpec;
  /** The `window` that the user wrote beside the function, not yet checked. */
  readonly window: Value;
}

/** Compilers of functions, by name. */
export type WindowFunctions = Readonly<
  Record<string, (call: Call, context: Context) => WindowFunction>
>;

/** Refuses a window for a function that takes none, and a missing order for one that needs it. */
export function checkPositional(call: Call, { window, sortBy }: Context, needsOrder = true): void {
  if (window !== undefined) throw call.malformed(`${call.name} does not accept a "window"`, 9);
  if (needsOrder && sortBy.length === 0) throw call.malformed(`${call.name} requires "sortBy"`, 9);
}

/** The window of the row at a position: the first position in it, and the one after its last. */
export type Bounds = (
  rows: readonly Row[],
  position: number,
) => readonly [from: number, to: number];

/** @param holdsOwnRow If true, a window that does not include the current document is refused. */
export function boundsOf(context: Context, holdsOwnRow = false): Bounds {
  const { stage, window = {} } = context;
  const call = new Call("window", window, `${stage.at}.window`, stage.compiler);
  const members = call.members([], ["documents", "range", "unit"]);
  if (holdsOwnRow) checkOwnRow(call, members.get("documents") ?? members.get("range"), stage);
  if (members.has("range") && !members.has("documents")) return rangeBounds(call, members, context);
  return documentBounds(call, members, context);
}

function checkOwnRow(call: Call, given: Value, stage: StageCall): void {
  const [from = 0, to = 0] = given === undefined ? [] : offsetsOf(call, given, stage);
  if (compareValues(from, 0) > 0 || compareValues(to, 0) < 0)
    throw call.malformed("the window must include the current document", 9);
}

function documentBounds(
  call: Call,
  members: ReadonlyMap<string, DocumentValue>,
  { stage, sortBy }: Context,
): Bounds {
  if (members.size > Number(members.has("documents")))
    throw call.malformed(
      'a window must have either "documents", or "range" with an optional "unit"',
      9,
    );
  const [lower, upper] = offsetsOf(
    call,
    members.get("documents") ?? ["unbounded", "unbounded"],
    stage,
  );
  if ([lower, upper].some((offset) => offset !== undefined && exactInt(offset) === undefined))
    throw call.malformed('the bounds in "documents" must be integers, "current" or "unbounded"', 9);
  if (sortBy.length === 0 && (lower ?? upper) !== undefined)
    throw call.malformed('a bounded "documents" window requires "sortBy"', 5_339_901);
  const [before, after] = [exactInt(lower) ?? -Infinity, exactInt(upper) ?? Infinity];
  return ({ length }, position) => [
    Math.max(0, position + before),
    Math.max(0, Math.min(length, position + after + 1)),
  ];
}

/** The two bounds as numbers; `undefined` for `unbounded`. */
function offsetsOf(call: Call, given: Value, stage: StageCall): Value[] {
  if (!isArray(given) || given.length !== 2)
    throw call.malformed("a window's bounds must be an array with a lower and an upper bound", 9);
  const offsets = given.map((bound) => {
    if (bound === "unbounded") return undefined;
    const offset = bound === "current" ? 0 : stage.constant(bound, "a bound", 9);
    if (isNumber(offset)) return offset;
    throw call.malformed('a window bound must be a number, "current" or "unbounded"', 9);
  });
  const [lower, upper] = offsets;
  if (lower === undefined || upper === undefined || toDouble(lower) <= toDouble(upper))
    return offsets;
  throw call.malformed("the lower bound must not be greater than the upper bound", 5_339_900);
}

function rangeBounds(
  call: Call,
  members: ReadonlyMap<string, DocumentValue>,
  { stage, sortBy }: Context,
): Bounds {
  if (sortBy.length !== 1 || sortBy[0]!.direction !== 1)
    throw call.malformed(
      'a "range" window requires "sortBy" with exactly one ascending field',
      sortBy.length === 1 ? 8_947_401 : 5_339_902,
    );
  const unit = members.get("unit");
  if (unit !== undefined && !UNITS.has(unit as string))
    throw call.malformed(`"unit" must be one of ${[...UNITS.keys()].join(", ")}`, 9);
  const range = members.get("range") as readonly DocumentValue[];
  const limits = offsetsOf(call, range, stage).map((amount) => {
    if (amount === undefined) return undefined;
    const sum =
      unit === undefined
        ? { $add: ["$$ROOT", amount] }
        : { $dateAdd: { startDate: "$$ROOT", unit, amount } };
    return compileExpression(sum, call.at);
  });
  const { scope } = stage.within;
  return (rows, position) => {
    const value = rows[position]!.key[1];
    if (value === undefined || !(unit === undefined ? isNumber(value) : isDate(value)))
      throw stage.needs(
        unit === undefined
          ? 'the "sortBy" value to be a number in a "range" window without "unit"'
          : 'the "sortBy" value to be a date in a "range" window with "unit"',
        value,
        unit === undefined ? 5_429_414 : 5_429_513,
      );
    const end = (bound: 0 | 1): number => {
      // The bound "current" means this very document, not others with an equal sort key.
      if (range[bound] === "current") return position + bound;
      const limit = limits[bound]?.evaluate(value, scope);
      if (limit === undefined) return bound * rows.length;
      return firstIndex(
        rows.length,
        (at) => Math.sign(compareValues(rows[at]!.key[1], limit)) >= bound,
      );
    };
    return [end(0), end(1)];
  };
}
