/**
 * Recognizes a `$lookup` whose matches depend only on a key of the outer document. The key is the
 * `localField`, or the values that the sub-pipeline's first filter compares with fields by `$expr`.
 */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesIn,
  memberOf,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { SEARCH_META } from "../../language/document-meta.ts";
import { compilePath, parsePath } from "../../language/document-path.ts";
import {
  Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "../../language/expression/evaluation.ts";
import { ExpressionCompiler } from "../../language/expression/expression-compiler.ts";
import { keyOf } from "../../language/map-key.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type Paths } from "../../language/stored/path-reader.ts";
import { isUnsteady } from "../../plans/expression-bounds.ts";
import { elementsAt } from "../distinct.ts";
import { type Condition, conditionsIn, filterOfAll, withPaths } from "./match-conditions.ts";
import type { Pipeline } from "./pipeline.ts";
import { type PipelineContext, type StageCall, type Stream, expressionOptions } from "./stage.ts";

/** A `$lookup` that has been checked and compiled. */
export interface Lookup {
  readonly call: StageCall;
  readonly as: readonly string[];
  readonly localPath: readonly string[] | undefined;
  /** The names and expressions of its `let`. */
  readonly variables: readonly (readonly [string, DocumentValue])[];
  /** The sub-pipeline, and the context in which it runs. */
  readonly pipeline: Pipeline;
  readonly inner: PipelineContext;
  /** Yields the results of the sub-pipeline for an outer document. */
  readonly find: (document: StoredDocument) => Stream;
}

/** How one side of a join finds the keys of a document. Two documents match if they share a key. */
export interface JoinSide {
  readonly paths: Paths;
  /** Returns the keys of `run.root`. The key `undefined` is a missing value in an `$expr`. */
  readonly keysOf: (run: Evaluation) => readonly Value[];
}

export interface ForeignSide extends JoinSide {
  /** The filter `$eq` on this path finds all documents of a key that is no array or object. */
  readonly path: string;
  /** The other conditions of the sub-pipeline's query. They cannot fail on any document. */
  readonly filter: AnyDocument;
}

export interface JoinShape {
  readonly local: JoinSide;
  /** `undefined` if the documents of many keys cannot be read by one query. */
  readonly foreign: ForeignSide | undefined;
}

/** The key of a missing value. `keyOf` never returns it. */
const MISSING = "\0";

/** `undefined` if two outer documents with equal keys may have different matches. */
export function shapeOf(lookup: Lookup): JoinShape | undefined {
  const { call, localPath, pipeline } = lookup;
  const varying = varyingVariables(lookup);
  const varies = (part: DocumentValue): boolean => usesVariable(part, varying);
  if (isUnsteady(call.operand) || pipeline.calls.some(({ operand }) => varies(operand)))
    return undefined;

  const conditions = pipeline.leading?.filters.flatMap(conditionsIn) ?? [];
  const constant = conditions.filter(([, operand]) => !varies(operand));
  const correlated = conditions.filter(([, operand]) => varies(operand));
  const isHarmless = constant.every((each) => withPaths(each, (path) => path) !== undefined);
  const filter = isHarmless ? filterOfAll(constant) : undefined;
  if (localPath === undefined) return shapeOfEqualities(lookup, correlated, filter);
  return correlated.length === 0 ? shapeOfFields(lookup, localPath, filter) : undefined;
}

/** The variables of the outermost pipeline are constants. Those of an enclosing join are not. */
function varyingVariables({ call, variables, inner }: Lookup): ReadonlySet<string> {
  const enclosing = call.within.parents.length > 0 ? inner.scope.variables.keys() : [];
  return new Set([SEARCH_META, ...enclosing, ...variables.map(([name]) => name)]);
}

function shapeOfFields(
  { call, variables, pipeline }: Lookup,
  localPath: readonly string[],
  filter: AnyDocument | undefined,
): JoinShape | undefined {
  // A variable that nothing reads is evaluated all the same, and may fail.
  if (variables.length > 0) return undefined;
  const path = pipeline.leading?.joinPath;
  const keysOf: JoinSide["keysOf"] = (run) => {
    const values = localValues(run, localPath, call.within);
    return values.length === 0 ? [undefined] : values; // no joined document has this key
  };
  return {
    local: { paths: [localPath], keysOf },
    foreign: path === undefined ? undefined : filter && { ...foreignField(path), path, filter },
  };
}

/** Returns the key under which a table has a value of `JoinSide.keysOf`. */
export function joinKeyOf({ inner }: Lookup, value: Value, run: Evaluation): string | number {
  if (value === undefined) return MISSING;
  // A collation key takes much longer than decoding its string.
  if (inner.collation !== undefined) run.spend(sizeOf(value));
  return keyOf(value, inner.collation);
}

/** Evaluates something on a document. `undefined` if that fails, or exceeds the limit of work. */
export function attempt<T>(
  { call }: Lookup,
  root: AnyDocument,
  evaluate: (run: Evaluation) => T,
): T | undefined {
  try {
    return evaluate(new Evaluation(root, call.within.scope));
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

/** The values of the `localField` of `run.root`. Only the join of a relation may find none. */
export function localValues(
  run: Evaluation,
  path: readonly string[],
  { joinsRelations }: PipelineContext,
): readonly DocumentValue[] {
  const values = run.weigh(elementsAt(run.root, path, 0));
  if (joinsRelations === true) return values.filter((value) => value !== null);
  return values.length === 0 ? [null] : values;
}

/** The keys are all values for which the filter `$eq` on the path matches the document. */
function foreignField(text: string): JoinSide {
  const path = parsePath(text);
  let values: DocumentValue[] = [];
  const collect = compilePath(path, (value = null) => values.push(value) === 0);
  const keysOf: JoinSide["keysOf"] = (run) => {
    values = [];
    collect(run.root as AnyDocument);
    return run.weigh(values);
  };
  return { paths: [path.names], keysOf };
}

function shapeOfEqualities(
  { call, variables, inner }: Lookup,
  correlated: readonly Condition[],
  filter: AnyDocument | undefined,
): JoinShape | undefined {
  const equalities = correlated.flatMap((condition) => equalityIn(condition, inner));
  const { paths } = call;
  if (variables.length === 0 || equalities.length === 0 || paths === undefined) return undefined;
  if (equalities.length < correlated.length) return undefined;
  const keyOn = (side: "field" | "value"): DocumentValue =>
    equalities.length === 1
      ? equalities[0]![side]
      : documentOf(equalities.map((each, at) => [`k${at}`, each[side]]));
  const $let = { vars: documentOf(variables), in: keyOn("value") };
  const outer = new ExpressionCompiler(expressionOptions(call.within));
  const joined = new ExpressionCompiler(expressionOptions(inner));
  const local = { paths, keysOf: evaluating(outer.compile({ $let }, call.at), outer.steps) };
  const keysOf = evaluating(joined.compile(keyOn("field"), call.at), joined.steps);
  const path = equalities[0]!.field.slice(1);
  return { local, foreign: filter && { paths: joined.paths!, keysOf, path, filter } };
}

function evaluating(key: Evaluator, steps: number): JoinSide["keysOf"] {
  return (run) => {
    run.spend(steps);
    return [run.weigh(key(run))];
  };
}

/** An `$expr` that compares a field with an expression that reads no field. */
interface Equality {
  readonly field: string;
  readonly value: DocumentValue;
}

/** Returns a list of one equality, or an empty one. */
function equalityIn([name, operand]: Condition, inner: PipelineContext): Equality[] {
  const isEquality = name === "$expr" && entriesIn(operand)[0]?.[0] === "$eq";
  const sides = isEquality ? memberOf(operand as AnyDocument, "$eq") : undefined;
  if (!isArray(sides)) return [];
  const at = sides.findIndex((side) => typeof side === "string" && /^\$[^$]/u.test(side));
  if (at < 0) return [];
  const value = sides[1 - at]!;
  const compiler = new ExpressionCompiler(expressionOptions(inner));
  compiler.compile(value, "$expr");
  return compiler.paths?.length === 0 ? [{ field: sides[at] as string, value }] : [];
}

/** Whether a part of a pipeline may read one of these variables. A literal `"$$name"` counts too. */
function usesVariable(part: DocumentValue, names: ReadonlySet<string>): boolean {
  if (typeof part === "string")
    return part.startsWith("$$") && names.has(part.slice(2).split(".", 1)[0]!);
  if (isArray(part)) return part.some((element) => usesVariable(element, names));
  return entriesIn(part).some(([, member]) => usesVariable(member, names));
}
