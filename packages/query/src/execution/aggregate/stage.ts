/**
 * The types and helpers that all stages share.
 *
 * Documents pass from stage to stage encoded, in batches. So the memory between stages is known exactly, a stage
 * decodes only the members that it reads, and joins copy bytes.
 */
import {
  type AnyDocument,
  Decimal128,
  type DocumentValue,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon, quote } from "@kvs/env/internal";
import { type Explanation, type FindQuery, type StageExplanation } from "@kvs/protocol";
import { type Collation } from "../../language/collation/collation.ts";
import {
  type Conditions,
  type QueryPlan,
  parseConditions,
  planOf,
} from "../../plans/query-plan.ts";
import {
  type NumberValue,
  exactLong,
  isNumber,
  roundDouble,
  toDouble,
} from "../../language/expression/arithmetic.ts";
import {
  Evaluation,
  type ExpressionScope,
  type Value,
  isNullish,
} from "../../language/expression/evaluation.ts";
import {
  ExpressionCompiler,
  type ExpressionOptions,
  fieldNames,
  readExpression,
} from "../../language/expression/expression-compiler.ts";
import { Call, describe, errorAt } from "../../language/expression/operator.ts";
import { PathReader, type Paths } from "../../language/stored/path-reader.ts";
import type { Offer, QueryExecution } from "../query-execution.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { type SortSpec, byScore, parseSort } from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { DecodedStage } from "./passing-on.ts";
import type { PipelineQuery } from "./pipeline-query.ts";
import { type PipelineRun } from "./pipeline-run.ts";
import type { Pipeline } from "./pipeline.ts";
import {
  type DocumentMeta,
  SCORE_NAMES,
  SEARCH_META,
  type ScoreName,
  metaOf,
  withMeta,
} from "../../language/document-meta.ts";

/** Batches of documents. A reader that stops early must end the stream, as `for await` does. */
export interface Stream extends AsyncIterable<readonly StoredDocument[]> {
  /**
   * Lets the next stage take documents straight from their pages. The query at the start of a pipeline has this, and so do
   * the stages behind it that are `passingOn`. Call it before reading the stream.
   */
  readonly offerTo?: (offer: Offer) => void;
}

/**
 * A compiled stage or pipeline. A sub-pipeline is called once for each outer document, after its previous stream has
 * ended.
 */
export type Stage = (input: Stream) => Stream;

/** Compilers of stages, by name. */
export type Stages = Readonly<Record<string, (call: StageCall) => Soon<Stage>>>;

/** A stage as it was written. */
export interface GivenStage {
  readonly name: string;
  readonly operand: DocumentValue;
  readonly at: string;
}

/**
 * An internal stage that carries the equality of a `$lookup`. Its operand is the `foreignField`, and it keeps the
 * documents that have one of the outer document's values there. A `$lookup` puts this stage at the start of its
 * sub-pipeline, unless the sub-pipeline has one already: the MongoDB gateway places it after the stages of a view.
 */
export const JOIN_STAGE = "$_join";

type Report = { -readonly [Name in keyof StageExplanation]: StageExplanation[Name] };

/** A stage that runs a sub-pipeline for each of its documents. */
export interface Join {
  readonly call: StageCall;
  /** The `localField` values of the current outer document, or `undefined` in a join without a `foreignField`. */
  values: readonly DocumentValue[] | undefined;
}

/** The collection that a pipeline begins with. */
export interface PipelineSource extends Pick<FindQuery, "hint" | "comment"> {
  readonly collection: string;
}

/** The surroundings in which a pipeline or sub-pipeline is compiled and run. */
export interface PipelineContext {
  readonly run: PipelineRun;
  /**
   * The collection that the pipeline reads. It is absent if the pipeline reads an input stream, as a branch of `$facet`
   * does.
   */
  readonly source?: PipelineSource | undefined;
  /** Adapts the filter of a change feed to its collection, which may be a time series. */
  readonly fitFilter?: ((plan: QueryPlan) => Promise<QueryPlan>) | undefined;
  /** The kinds of metadata that some `$meta` reads, anywhere in the outermost pipeline. */
  readonly metaNames: () => ReadonlySet<keyof DocumentMeta>;
  /** Set for the pipelines of `collection.search`, whose scores of vectors are not those of Atlas. */
  readonly hasNativeScores?: true;
  /** Set for the joins that read related documents: rule 3 of relation-stages.ts. */
  readonly joinsRelations?: true;
  readonly collation: Collation | undefined;
  /** The scope holds the name of every variable from the start. A join sets their values for each outer document. */
  readonly scope: ExpressionScope & { readonly variables: Map<string, DocumentValue> };
  /** The stages whose sub-pipeline this is, the outermost first. */
  readonly parents: readonly string[];
  /** The innermost join among those stages. */
  readonly join?: Join | undefined;
  /** The report of the outermost among those stages. It counts what the queries within it examine. */
  readonly outermost?: Report | undefined;
  /** Compiles a sub-pipeline that reads `collection`, or its input stream if no collection is given. */
  readonly compile: (
    stages: readonly GivenStage[],
    within: PipelineContext,
    collection?: string,
  ) => Promise<Pipeline>;
}

/**
 * One occurrence of a stage in a pipeline: its operand, its context, and helpers that check and compile its arguments.
 */
export class StageCall extends Call {
  readonly within: PipelineContext;
  readonly run: PipelineRun;
  /** The stages after it. */
  readonly following: readonly GivenStage[];
  readonly report: Report;
  /** Set by a search when it ends: how it has read its index. */
  query: Explanation | undefined;
  /** Set by a first stage that runs a query of its own. */
  execution: QueryExecution | undefined;
  /** Set by a stage that can run on a list of decoded documents. */
  decoded: DecodedStage | undefined;
  /** The calls between the pipeline's query and this one. */
  earlier: readonly StageCall[] = [];
  /** Set for a search that the list of slow queries shows as part of its pipeline. */
  isUnlisted = false;
  /** For a `$lookup`, the calls of `following`, once the whole pipeline has been compiled. */
  later: readonly StageCall[] = [];
  /** For a `$lookup` that directly follows the pipeline's query, that query. */
  inputQuery: PipelineQuery | undefined;
  readonly #compiler: ExpressionCompiler;
  #reader: PathReader | "all" | undefined;
  /** All constants of a stage share one limit of work. */
  #constants: Evaluation | undefined;

  constructor(given: GivenStage, within: PipelineContext, following: readonly GivenStage[] = []) {
    const compiler = new ExpressionCompiler(expressionOptions(within));
    super(given.name, given.operand, given.at, compiler);
    this.#compiler = compiler;
    this.within = within;
    this.run = within.run;
    this.following = following;
    this.report = { name: given.name, documentsReturned: 0 };
  }

  /** The top-level members that the expressions of this stage read. */
  get fields(): ReadonlySet<string> | "all" {
    return this.#compiler.fields;
  }

  /** The paths that the expressions of this stage read; `undefined` if they read whole documents. */
  get paths(): Paths | undefined {
    return this.#compiler.paths;
  }

  /** What the expressions of this stage cost for one document with small values. */
  get steps(): number {
    return this.#compiler.steps;
  }

  /** Calls `use` with the part of a document that the expressions of this stage read. As `PipelineRun.read`. */
  read<T>(document: StoredDocument, use: (evaluation: Evaluation) => Soon<T>): Soon<T> {
    const reader = (this.#reader ??= this.fields === "all" ? "all" : new PathReader(this.paths!));
    return this.run.read(document, reader === "all" ? undefined : reader, (root) =>
      use(new Evaluation(root, this.within.scope)),
    );
  }

  /** Checks a path and splits it into names, and makes `read` decode the path's top-level field. */
  path(given: Value, what: string, mongoCode?: number): readonly string[] {
    const names = this.outputPath(given, what, mongoCode);
    this.compile(`$${names[0]}`, what);
    return names;
  }

  /**
   * Checks a path and splits it into names.
   *
   * @param mongoCode MongoDB's error code for a path that is not a string.
   */
  outputPath(given: Value, what: string, mongoCode = 14): readonly string[] {
    if (typeof given === "string") return fieldNames(given, this.at);
    throw this.malformed(
      `${what} must be a field name, but got ${describe(given)}`,
      isNullish(given) && mongoCode === 14 ? 40_414 : mongoCode,
    );
  }

  /** Parses a sort, and makes `read` decode its fields. In a stage, a direction is 1, -1 or a `$meta` score. */
  order(given: Value): SortSpec {
    const fields = isDocument(given) ? entriesOf(given) : [];
    if (fields.length === 0)
      throw this.malformed(
        "a sort must be an object with at least one field, such as {field: 1}",
        isDocument(given) ? 15_976 : this.name === "$sort" ? 15_973 : 14,
      );
    const scores = fields.map(([, direction]) => this.#scoreIn(direction));
    const pairs = fields.map(([name, direction], at) => {
      this.path(name, "a sort field");
      if (scores[at] !== undefined) return [name, { $meta: "textScore" }];
      if (isDocument(direction) && memberOf(direction, "$meta") !== undefined)
        return [name, direction];
      const sign = isNumber(direction) ? wholeOf(direction) : 0;
      if (Math.abs(sign) === 1) return [name, sign];
      throw this.malformed(
        `the sort direction of ${quote(name)} must be 1 or -1, but got ${describe(direction)}`,
        isNumber(direction) ? 15_975 : 15_974,
      );
    });
    const sort = parseSort(pairs, this.within.collation, this.name === "$sort");
    return sort.map((field, at) => (scores[at] === undefined ? field : byScore(scores[at])));
  }

  /** The name in `{ $meta: name }`. */
  #scoreIn(direction: DocumentValue): ScoreName | undefined {
    const [only, other] = isDocument(direction) ? entriesOf(direction) : [];
    if (only?.[0] !== "$meta" || other !== undefined) return undefined;
    const name = SCORE_NAMES.find((each) => each === only[1]);
    if (name !== undefined) return name;
    const problem = `$meta in a sort must be one of ${SCORE_NAMES.join(", ")}`;
    throw errorAt("QUERY_UNSUPPORTED", this.at, problem, 31_138);
  }

  /** Checks that a value is a whole number of at least `min`, of any numeric type, and returns it. */
  count(given: Value, min: number, mongoCode: number): number {
    const count = exactLong(given);
    if (count !== undefined && count >= min) return Number(count);
    throw this.malformed(
      `expected an integer of at least ${min}, but got ${describe(given)}`,
      mongoCode,
    );
  }

  /** The value of an expression that reads no field. */
  constant(expression: DocumentValue, what: string, mongoCode?: number): Value {
    const compiler = new ExpressionCompiler(expressionOptions(this.within));
    const evaluate = compiler.compile(readExpression(expression, this.at), this.at);
    if (compiler.fields === "all" || compiler.fields.size > 0)
      throw this.malformed(`${what} must be a constant, and cannot refer to a field`, mongoCode);
    const evaluation = (this.#constants ??= new Evaluation({}, this.within.scope));
    const value = evaluation.weigh(evaluate(evaluation));
    this.run.memory.reserve(this.at).add(heapBytes(value));
    return value;
  }

  /** The name in `"name"` or `{ db, coll }`. @throws {KvsError} `QUERY_UNSUPPORTED` for another database. */
  collection(given: Value, mongoCode = 9): string {
    const [name, database] = isDocument(given)
      ? [memberOf(given, "coll"), memberOf(given, "db")]
      : [given, undefined];
    if (
      isDocument(given) &&
      entriesOf(given).some(([member]) => member !== "db" && member !== "coll")
    )
      throw this.malformed(
        'a collection reference can have only the fields "db" and "coll"',
        40_415,
      );
    if (!isNullish(database) && typeof database !== "string")
      throw this.malformed(`"db" must be a database name, but got ${describe(database)}`, 14);
    if (typeof name !== "string")
      throw this.malformed(
        `the collection name must be a string, but got ${describe(name)}`,
        isDocument(given) ? 14 : mongoCode,
      );
    if (isNullish(database) || database === "" || database === this.run.database) return name;
    const problem = 'a pipeline cannot access another database; remove "db"';
    throw errorAt("QUERY_UNSUPPORTED", this.at, problem, 238);
  }

  /**
   * Makes the context for a sub-pipeline, or for expressions with further variables. `enter` gives the variables their
   * values.
   */
  inner(variables: Iterable<string> = []): PipelineContext {
    const { within } = this;
    const all = new Map(within.scope.variables);
    for (const name of variables) all.set(name, null);
    const scope = { ...within.scope, variables: all };
    const outermost = within.outermost ?? this.report;
    return { ...within, scope, outermost, parents: [...within.parents, this.name] };
  }

  enter(inner: PipelineContext, variables: Iterable<readonly [string, Value]> = []): void {
    const all = inner.scope.variables as Map<string, Value>;
    for (const [name, value] of this.within.scope.variables) all.set(name, value);
    for (const [name, value] of variables) all.set(name, value);
  }

  /** The names and expressions of a `let`. */
  variables(given: Value): [string, DocumentValue][] {
    if (isNullish(given)) return [];
    if (!isDocument(given))
      throw this.malformed(`"let" must be an object, but got ${describe(given)}`, 14);
    const variables = entriesOf(readExpression(given, this.at) as AnyDocument);
    const bad = variables.find(([name]) => !/^[a-z\P{ASCII}][\w\P{ASCII}]*$/u.test(name));
    if (bad === undefined) return variables;
    throw this.malformed(
      `invalid variable name ${quote(bad[0])}: it must begin with a lowercase letter, and contain only ` +
        "letters, digits and _",
      9,
    );
  }
}

/** The integer that MongoDB takes a number for: it rounds a decimal, and cuts a double. */
export function wholeOf(value: NumberValue): number {
  return roundDouble(toDouble(value), value instanceof Decimal128 ? "even" : "zero");
}

export function expressionOptions({ collation, scope }: PipelineContext): ExpressionOptions {
  return { collation, variables: [...scope.variables.keys()] };
}

/** Checks the form of a list of stages. */
export function givenStages(pipeline: Value, at: string, noStageCode = 14): GivenStage[] {
  if (!Array.isArray(pipeline))
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      `a pipeline must be an array of stages, but got ${describe(pipeline)}`,
      14,
    );
  return pipeline.map((stage: DocumentValue, position) => {
    const [only, other] = isDocument(stage) ? entriesOf(stage) : [];
    if (only !== undefined && other === undefined)
      return { name: only[0], operand: only[1], at: `${at}[${position}].${only[0]}` };
    const problem = "a stage must be an object with exactly one field, such as { $match: … }";
    throw errorAt(
      "QUERY_BAD_OPERAND",
      `${at}[${position}]`,
      problem,
      isDocument(stage) ? 40_323 : noStageCode,
    );
  });
}

/** The plan of a query that has the collation and the variables of a pipeline. @param known As in `planOf`. */
export function planWithin(
  { collation, scope }: PipelineContext,
  query: FindQuery,
  known?: Conditions,
): QueryPlan {
  const all = [...scope.variables.keys()];
  const names = all.filter((name) => name !== SEARCH_META); // `let` refuses that name
  const plan = planOf(
    {
      ...query,
      ...(collation && { collation: collation.options as never }),
      ...(names.length > 0 && { let: Object.fromEntries(names.map((name) => [name, null])) }),
    },
    known ?? parseConditions([query.filter], all),
  );
  Object.assign(plan.scope, scope);
  return plan;
}

/**
 * A batch is passed on when it reaches this size. The size is small because each of a thousand stages may hold one
 * batch.
 */
const BATCH_BYTES: number = 64 << 10;
const BATCH_DOCUMENTS = 256;

/** The documents that a stage has made and not passed on. */
export class Output {
  #documents: StoredDocument[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#documents.length === 0;
  }

  /** @returns Whether it is time to pass them on. */
  add(document: StoredDocument): boolean {
    this.#bytes += document.data.length;
    return this.#documents.push(document) >= BATCH_DOCUMENTS || this.#bytes >= BATCH_BYTES;
  }

  take(): StoredDocument[] {
    const documents = this.#documents;
    this.#documents = [];
    this.#bytes = 0;
    return documents;
  }
}

/**
 * Maps each item to a document, or drops the item if `map` returns `undefined`. The document inherits the item's
 * `DocumentMeta`.
 */
export async function* mapped<T>(
  input: AsyncIterable<Iterable<T>> | readonly Iterable<T>[],
  run: PipelineRun,
  map: (item: T) => Soon<StoredDocument | undefined>,
): Stream {
  const output = new Output();
  for await (const items of input) {
    try {
      for (const item of items) {
        const mapping = map(item);
        const result = mapping instanceof Promise ? await mapping : mapping;
        if (result !== undefined && output.add(withMeta(result, metaOf(item)))) yield output.take();
        const pause = run.wait();
        if (pause !== undefined) await pause;
      }
    } catch (error) {
      if (!output.isEmpty) yield output.take(); // a later `$limit` may end the stream before the failure
      throw error;
    }
    if (!output.isEmpty) yield output.take();
  }
}

/** Calls `visit` for each document of a stream. */
export async function visitAll(
  input: Stream,
  run: PipelineRun,
  visit: (document: StoredDocument) => Soon<unknown>,
): Promise<void> {
  for await (const documents of input) {
    for (const document of documents) {
      const visiting = visit(document);
      if (visiting instanceof Promise) await visiting;
      const pause = run.wait();
      if (pause !== undefined) await pause;
    }
  }
}

/** The empty input for a pipeline that reads a collection or makes its own documents. */
export const NO_INPUT: Stream = { async *[Symbol.asyncIterator]() {} };

/** Estimates the heap memory of a decoded value. */
export function heapBytes(value: Value): number {
  return value === undefined ? 0 : 32 + sizeOf(value);
}
