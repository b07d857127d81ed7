/** The stages of a pipeline that turn one document into another. */
import { DocumentBuilder, type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { closestName, quote } from "@kvs/env/internal";
import { NO_MEMBER, type Paths } from "../stored/path-reader.ts";
import { isNumber } from "./arithmetic.ts";
import {
  Evaluation,
  type Evaluator,
  type ExpressionScope,
  type Value,
  isArray,
  isTruthy,
} from "./evaluation.ts";
import {
  ExpressionCompiler,
  type ExpressionOptions,
  fieldNames,
  readExpression,
} from "./expression-compiler.ts";
import { Call, describe, errorAt } from "./operator.ts";

/** Gives a new exact document, which may share parts with the old one. It throws what expressions throw. */
export type Reshape = (document: DocumentValue, scope: ExpressionScope) => DocumentValue;

/**
 * Checks and compiles one stage: `$set`, `$addFields`, `$unset`, `$project`, `$replaceRoot` or `$replaceWith`.
 * All expressions of a stage see the document as it was before the stage, and share one limit of work.
 *
 * @throws {KvsError} What `compileExpression` throws; `QUERY_BAD_PROJECTION`.
 */
export function compileReshape(
  stage: unknown,
  at: string,
  options: ExpressionOptions = {},
): Reshape {
  const exact = readExpression(stage, at);
  const entries = isDocument(exact) ? entriesOf(exact) : [];
  if (entries.length !== 1) {
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      "a stage must be an object with exactly one field, such as { $set: … }",
      40_323,
    );
  }
  const [name, operand] = entries[0]!;
  const compile = STAGES.get(name);
  if (compile === undefined) {
    const known = [...STAGES.keys()];
    const nearest = closestName(name, known);
    const advice =
      nearest === undefined ? `expected one of ${known.join(", ")}` : `did you mean ${nearest}?`;
    throw errorAt(
      "QUERY_UNKNOWN_OPERATOR",
      at,
      `the stage ${quote(name)} is unknown or not allowed here; ${advice}`,
      40_324,
    );
  }
  const { evaluate } = compile(
    new Call(name, operand, `${at}.${name}`, new ExpressionCompiler(options)),
  );
  return (document, scope) => evaluate(new Evaluation(document, scope))!;
}

/** A compiled stage. */
export type Reshaping = { readonly evaluate: Evaluator } & (
  | {
      /** The paths that it copies from the old document. It drops all else. */
      readonly keptPaths: Paths;
    }
  | {
      /** The top-level members that it sets, changes or removes, in the order in which new ones are added. All others stay. */
      readonly changedNames: readonly string[];
    }
);

/** As `compileReshape`, for a call that names one of these stages. */
export function reshapingOf(call: Call): Reshaping {
  return STAGES.get(call.name)!(call);
}

const STAGES: ReadonlyMap<string, (call: Call) => Reshaping> = new Map([
  ["$set", addFields],
  ["$addFields", addFields],
  ["$unset", unset],
  ["$project", project],
  ["$replaceRoot", (call) => replaceRoot(call, call.named(["newRoot"]).newRoot)],
  ["$replaceWith", (call) => replaceRoot(call, call.compiler.compile(call.operand, call.at))],
]);

/** What a stage says about the members of one object, in the order in which it names them. */
class Shape {
  /** `true` and `false`: the member is included or excluded. */
  readonly members = new Map<string, Shape | Evaluator | boolean>();
  /** The members that have a shape or an expression, and the position of each name among them. */
  readonly changed: { readonly name: string; readonly rule: Shape | Evaluator }[] = [];
  readonly positions = new Map<string, number>();
  /** Whether an expression stands here or below. */
  isComputed = false;
  /** What the expressions here cost together, on small values. */
  steps = 0;

  addMember(name: string, rule: Shape | Evaluator | boolean): void {
    this.members.set(name, rule);
    if (typeof rule !== "boolean") this.positions.set(name, this.changed.push({ name, rule }) - 1);
  }
}

/** What becomes of the members that a stage does not name. */
type Others = "kept" | "dropped";

function addFields(call: Call): Reshaping {
  const shape = new Shape();
  for (const { names, value, at } of leavesOf(call, call.operand, [])) {
    add(shape, names, call.compiler.bind([], value, at), call);
  }
  return applying(shape, "kept");
}

function unset(call: Call): Reshaping {
  const paths = isArray(call.operand) ? call.operand : [call.operand];
  if (paths.length === 0 || !paths.every((path) => typeof path === "string")) {
    throw call.malformed(
      "the operand must be a field path (a string), or a non-empty array of field paths",
      isArray(call.operand) ? (paths.length === 0 ? 31_119 : 31_120) : 31_002,
    );
  }
  const shape = new Shape();
  for (const path of paths) add(shape, fieldNames(path, call.at), false, call);
  return applying(shape, "kept");
}

function project(call: Call): Reshaping {
  const shape = new Shape();
  const kinds = new Set<Others>();
  for (const { names, value, at } of leavesOf(call, call.operand, [])) {
    if (isDocument(value) && entriesOf(value).length === 0) {
      throw errorAt(
        "QUERY_BAD_PROJECTION",
        at,
        "an empty object is not allowed here; specify a field, or use {$literal: {}}",
        51_270,
      );
    }
    const isFlag = typeof value === "boolean" || isNumber(value);
    add(shape, names, isFlag ? isTruthy(value) : call.compiler.bind([], value, at), call);
    // `_id` may be included or excluded whatever becomes of the others, and `$meta` may be added.
    if (isFlag ? names.join(".") === "_id" : isMeta(value)) continue;
    kinds.add(isTruthy(value) || !isFlag ? "dropped" : "kept");
    if (kinds.size > 1) throw mixed(call, value);
  }
  const others = othersOf(shape, kinds, call);
  if (!shape.members.has("_id")) shape.addMember("_id", true);
  return applying(shape, others);
}

/** @param value The first that contradicts those before it. */
function mixed({ at }: Call, value: DocumentValue): Error {
  const isFlag = typeof value === "boolean" || isNumber(value);
  const [ofFlag, ofComputed] = [
    isTruthy(value) ? 31_253 : 31_254,
    isDocument(value) ? 31_252 : 31_310,
  ];
  const problem = "cannot mix excluded fields with included or computed fields; use two stages";
  return errorAt("QUERY_BAD_PROJECTION", at, problem, isFlag ? ofFlag : ofComputed);
}

/** @param kinds What the fields beside `_id` ask for. */
function othersOf(shape: Shape, kinds: ReadonlySet<Others>, { at }: Call): Others {
  if (shape.members.size === 0)
    throw errorAt("QUERY_BAD_PROJECTION", at, "at least one field must be specified", 51_272);
  const [others = shape.isComputed || shape.members.get("_id") === true ? "dropped" : "kept"] =
    kinds;
  return others;
}

function isMeta(value: DocumentValue): boolean {
  return isDocument(value) && entriesOf(value)[0]?.[0] === "$meta";
}

function replaceRoot(call: Call, root: Evaluator): Reshaping {
  const evaluate: Evaluator = (run) => {
    const value = root(run);
    if (value === undefined || !isDocument(value)) throw call.needs("an object", value, 40_228);
    return run.weigh(value);
  };
  return { evaluate, keptPaths: [] };
}

interface Leaf {
  readonly names: readonly string[];
  readonly value: DocumentValue;
  readonly at: string;
}

/** The paths that an operand names, by dots or by nested objects, with what stands at their ends. */
function leavesOf(call: Call, object: DocumentValue, above: readonly string[]): Leaf[] {
  if (!isDocument(object))
    throw call.malformed(
      `the operand must be an object, but got ${describe(object)}`,
      call.name === "$project" ? 15_969 : 40_272,
    );
  return entriesOf(object).flatMap(([path, value]) => {
    if (above.length > 0 && path.includes(".") && call.name !== "$project") {
      throw errorAt(
        "QUERY_BAD_PATH",
        call.at,
        `the dotted name ${quote(path)} is not allowed in a nested object; write the whole path in dot notation`,
        40_183,
      );
    }
    const names = fieldNames([...above, path].join("."), call.at);
    const first = isDocument(value) ? entriesOf(value)[0] : undefined;
    const isNested = first !== undefined && !first[0].startsWith("$");
    return isNested
      ? leavesOf(call, value, names)
      : [{ names, value, at: `${call.at}.${names.join(".")}` }];
  });
}

function add(
  root: Shape,
  names: readonly string[],
  leaf: boolean | { readonly evaluate: Evaluator; readonly steps: number },
  call: Call,
): void {
  let shape = root;
  for (const [position, name] of names.entries()) {
    const isLast = position === names.length - 1;
    const existing = shape.members.get(name);
    if (existing !== undefined && (isLast || !(existing instanceof Shape)))
      throw overlap(call, names, isLast);
    shape.isComputed ||= typeof leaf !== "boolean";
    if (isLast) break;
    const next = existing ?? new Shape();
    if (existing === undefined) shape.addMember(name, next);
    shape = next;
  }
  shape.addMember(names.at(-1)!, typeof leaf === "boolean" ? leaf : leaf.evaluate);
  if (typeof leaf !== "boolean") shape.steps += leaf.steps;
}

/** @param isOuter Whether the other path lies within this one, or equals it. */
function overlap({ name, at }: Call, names: readonly string[], isOuter: boolean): Error {
  const problem = `the path ${quote(names.join("."))} overlaps another path; specify each field only once`;
  const ofProjection = isOuter ? 31_250 : 31_249;
  return errorAt(
    "QUERY_BAD_PROJECTION",
    at,
    problem,
    name === "$set" || name === "$addFields" ? 40_176 : ofProjection,
  );
}

function applying(shape: Shape, others: Others): Reshaping {
  const evaluate: Evaluator = (run) => applyToValue(shape, others, run.root, run);
  return others === "kept"
    ? { evaluate, changedNames: [...shape.members.keys()] }
    : { evaluate, keptPaths: includedPaths(shape) };
}

/** A nested shape depends on the arrays and objects at its path, even if it includes none of their members. */
function includedPaths(shape: Shape): string[][] {
  return [...shape.members].flatMap(([name, rule]) => {
    if (!(rule instanceof Shape)) return rule === true ? [[name]] : [];
    return [[NO_MEMBER], ...includedPaths(rule)].map((rest) => [name].concat(rest));
  });
}

/** Recursion ends: the depth of documents is bounded, and so is that of the results of earlier stages. */
function applyToValue(shape: Shape, others: Others, value: Value, run: Evaluation): Value {
  if (isArray(value)) {
    run.spend(value.length);
    return value
      .map((element) => applyToValue(shape, others, element, run))
      .filter((element) => element !== undefined);
  }
  if (value !== undefined && isDocument(value))
    return applyToMembers(shape, others, run.entries(value), run);
  if (shape.isComputed) return applyToMembers(shape, others, [], run);
  return others === "kept" ? value : undefined;
}

/** Members that stay keep their places; new ones follow in the order of the stage. */
function applyToMembers(
  shape: Shape,
  others: Others,
  entries: readonly [string, DocumentValue][],
  run: Evaluation,
): Value {
  run.spend(shape.steps + shape.members.size + entries.length);
  const { changed } = shape;
  const values = changedValues(shape, others, entries, run);
  const builder = new DocumentBuilder();
  for (const entry of entries) {
    const name = entry[0];
    const rule = shape.members.get(name);
    const stays = others === "kept" ? rule !== false : rule === true || rule instanceof Shape;
    if (!stays) continue;
    const value =
      rule === undefined || rule === true ? entry[1] : values[shape.positions.get(name)!];
    if (value !== undefined) builder.add(name, value);
  }
  // A member that was added above keeps its place.
  for (let at = 0; at < changed.length; at++)
    if (values[at] !== undefined) builder.add(changed[at]!.name, values[at]!);
  return builder.document;
}

/** Computes the new value of each member of `shape.changed`. */
function changedValues(
  { changed, positions }: Shape,
  others: Others,
  entries: readonly [string, DocumentValue][],
  run: Evaluation,
): Value[] {
  let old: Value[] | undefined;
  return changed.map(({ rule }, at) => {
    if (!(rule instanceof Shape)) return run.weigh(rule(run));
    if (old === undefined) {
      old = [];
      for (const entry of entries)
        if (positions.has(entry[0])) old[positions.get(entry[0])!] = entry[1];
    }
    return applyToValue(rule, others, old[at], run);
  });
}
