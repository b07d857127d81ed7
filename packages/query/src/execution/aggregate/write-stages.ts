/** What `$out` and `$merge` write for each result. aggregate-into.ts decides how that is committed. */
import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  compareValues,
  documentOf,
  encodeDocument,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { type Modification, protocolError } from "@kvs/protocol/internal";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { duplicateId, idOf } from "../../rows/document-id.ts";
import { QueryExecution } from "../query-execution.ts";
import {
  Evaluation,
  type Value,
  isArray,
  isNullish,
} from "../../language/expression/evaluation.ts";
import { objectIdOf } from "../../language/expression/hash-operators.ts";
import { compileReshape } from "../../language/expression/reshape.ts";
import { showValue } from "../../language/show-value.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { EncodedPath } from "./encoded-parts.ts";
import { type StageCall, expressionOptions, givenStages, planWithin, heapBytes } from "./stage.ts";

/** The collection that a pipeline writes, as one commit sees it. */
export interface Target {
  readonly source: DocumentSource;
  /** As `Aggregation.makesObjectIds`. */
  readonly makesObjectIds: boolean;
  modify(operations: readonly Modification[]): Promise<void>;
}

/** A compiled `$out` or `$merge`. */
export interface Writer {
  readonly collection: string;
  /** Whether its results replace all documents of the collection. */
  readonly isOut: boolean;
  /** Checks or empties the collection, before the first results. */
  begin(target: Target): Promise<void>;
  /** Writes a batch of results. If their commit fails, it may be called again with the same results. */
  write(results: readonly StoredDocument[], target: Target): Promise<void>;
}

/** @throws {KvsError} `QUERY_…`. */
export function compileWriter(call: StageCall): Writer {
  return call.name === "$out" ? out(call) : new Merge(call);
}

function out(call: StageCall): Writer {
  if (isDocument(call.operand)) call.members(["coll"], ["db"]);
  return {
    collection: call.collection(call.operand, 16_990),
    isOut: true,
    begin: (target) => target.modify([{ type: "delete", query: {}, isMany: true }]),
    async write(results, target) {
      await call.run.wait();
      await target.modify(results.map((document) => insertion(call, document, target)));
    },
  };
}

const ID = new EncodedPath(["_id"]);

function insertion({ run }: StageCall, document: StoredDocument, target: Target): Modification {
  const content = wholeBytes(document);
  if (!target.makesObjectIds || ID.valueIn(content) !== undefined)
    return { type: "insert", content };
  const id = objectIdOf(run.scope.random, run.scope.nowMs);
  return { type: "insert", content: ID.setterFor(content)(encodeDocument(id)) };
}

const WHEN_MATCHED: readonly Value[] = ["merge", "replace", "keepExisting", "fail"];
const WHEN_NOT_MATCHED: readonly Value[] = ["insert", "discard", "fail"];

/** Computes the new content of a stored document from that document and the result that matches it. */
type Change = (stored: AnyDocument, result: AnyDocument) => Soon<DocumentValue>;

class Merge implements Writer {
  readonly collection: string;
  readonly isOut = false;
  readonly #call: StageCall;
  readonly #on: readonly (readonly string[])[];
  readonly #names: MemberNames;
  readonly #whenMatched: Value;
  readonly #whenNotMatched: Value;
  readonly #change: Change;
  /** Whether the index of the fields `on` is sparse. */
  #isSparse = false;

  constructor(call: StageCall) {
    const members = isDocument(call.operand)
      ? call.members(["into"], ["on", "let", "whenMatched", "whenNotMatched"])
      : new Map([["into", call.operand]]);
    this.#call = call;
    this.collection = call.collection(members.get("into"), isDocument(call.operand) ? 51_178 : 14);
    this.#on = pathsOf(call, members.has("on") ? members.get("on") : "_id");
    this.#names = new MemberNames(new Set(this.#on.map((path) => path[0]!)));
    this.#whenMatched = members.has("whenMatched") ? members.get("whenMatched") : "merge";
    this.#whenNotMatched = members.get("whenNotMatched") ?? "insert";
    this.#checkModes(!isNullish(members.get("let")));
    this.#change = changeOf(call, this.#whenMatched, members.get("let"));
  }

  #checkModes(hasVariables: boolean): void {
    const [call, matched, unmatched] = [this.#call, this.#whenMatched, this.#whenNotMatched];
    if (!isArray(matched) && !WHEN_MATCHED.includes(matched))
      throw call.malformed(
        '"whenMatched" must be "merge", "replace", "keepExisting", "fail" or a pipeline',
        typeof matched === "string" ? 2 : 51_191,
      );
    if (!WHEN_NOT_MATCHED.includes(unmatched))
      throw call.malformed(
        '"whenNotMatched" must be "insert", "discard" or "fail"',
        typeof unmatched === "string" ? 2 : 14,
      );
    if ((matched === "keepExisting" || matched === "fail") && unmatched !== "insert")
      throw call.malformed(
        `whenMatched: "${matched}" requires whenNotMatched: "insert", or nothing would be written`,
        51_181,
      );
    if (hasVariables && !isArray(matched))
      throw call.malformed('"let" is only allowed when "whenMatched" is a pipeline', 51_199);
  }

  async begin({ source }: Target): Promise<void> {
    if ((await source.isSeries?.()) === true) {
      const problem =
        "cannot merge into a time series, because it has no unique index; use $out, or insert the results";
      throw this.#call.malformed(problem, 1_074_330);
    }
    this.#isSparse = await this.#requireIndex(source);
  }

  async write(results: readonly StoredDocument[], target: Target): Promise<void> {
    for (const result of results) {
      const operation = await this.#operationFor(result, target);
      if (operation !== undefined) await target.modify([operation]);
      await this.#call.run.wait();
    }
  }

  /**
   * Checks that a unique index covers exactly the fields `on`, so that a result matches at most one document.
   *
   * @returns True if that index is sparse. A result must then have a value other than null in each of the fields.
   */
  async #requireIndex(source: DocumentSource): Promise<boolean> {
    const { within } = this.#call;
    const wanted = new Set(this.#on.map((path) => path.join(".")));
    if (wanted.size === 1 && wanted.has("_id")) return false;
    const view = await source.open();
    try {
      const index = (await view?.catalog())?.ready.find(
        ({ isUnique, partial, collation, fields }) =>
          isUnique &&
          partial === undefined &&
          collation?.id === within.collation?.id &&
          fields.length === wanted.size &&
          fields.every(({ path }) => wanted.has(path.text)),
      );
      if (index !== undefined) return index.isSparse;
      throw this.#call.malformed(
        'the target collection must have a unique index on exactly the "on" fields',
        51_183,
      );
    } finally {
      view?.close();
    }
  }

  async #operationFor(result: StoredDocument, target: Target): Promise<Modification | undefined> {
    const call = this.#call;
    const filter = await call.run.read(result, this.#names, (members) => this.#filterFor(members));
    let stored: StoredDocument | undefined;
    if (filter !== undefined) {
      // Ids are unique under their collection's collation, whatever that of the pipeline is.
      // Other fields are compared as the pipeline does: a query that names no collation would take the target's.
      const plan =
        filter.size === 1 && filter.has("_id")
          ? planWithin({ ...call.within, collation: undefined }, { filter, limit: 1 })
          : planWithin(call.within, { filter, limit: 1, collation: { locale: "simple" } });
      for await (const found of new QueryExecution(plan, target.source).found()) [stored] = found;
    }
    if (stored !== undefined) return this.#replacement(stored, result);
    if (this.#whenNotMatched === "fail")
      throw call.failed(
        "a result has no matching document in the target collection; " +
          'to allow this, set "whenNotMatched" to "insert" or "discard"',
        13_113,
      );
    return this.#whenNotMatched === "insert" ? insertion(call, result, target) : undefined;
  }

  /**
   * Returns the filter for the document that a result matches, or `undefined` if `on` includes `_id` and the result has
   * none. Such a result gets a new `_id`, so it matches nothing.
   */
  #filterFor(members: AnyDocument): Map<string, object> | undefined {
    const filter = new Map<string, object>();
    for (const path of this.#on) {
      const value = path.reduce<Value>(
        (at, name) => (isDocument(at) ? memberOf(at, name) : isArray(at) ? at : undefined),
        members,
      );
      const field = path.join(".");
      if (field === "_id" && value === undefined) return undefined;
      if (isArray(value) || (this.#isSparse && isNullish(value)))
        throw this.#call.needs(`a single value in the "on" field ${field}`, value, 51_132);
      filter.set(field, { $eq: value ?? null });
    }
    return filter;
  }

  async #replacement(
    stored: StoredDocument,
    result: StoredDocument,
  ): Promise<Modification | undefined> {
    const { run, at } = this.#call;
    const id = idOf(stored);
    if (this.#whenMatched === "keepExisting") return undefined;
    if (this.#whenMatched === "fail") throw duplicateId(this.collection, id);
    const memory = run.memory.reserve(at);
    try {
      const given = await run.read(result, undefined, (members) => {
        memory.add(heapBytes(members));
        return members;
      });
      const { data: content } = await run.read(stored, undefined, async (members) => {
        const changed = (await this.#change(members, given)) as AnyDocument;
        if (compareValues(memberOf(changed, "_id") ?? id, id) === 0) return run.encode(changed, at);
        const message =
          `at ${at}: a result would change the _id of the document ${showValue(id)}; ` +
          "remove _id from the result with $unset";
        throw protocolError("QUERY_BAD_ID", message, { details: { mongoCode: 66 } });
      });
      return { type: "replace", query: { filter: { _id: { $eq: id } } }, content };
    } finally {
      memory.release();
    }
  }
}

function pathsOf(call: StageCall, on: Value): (readonly string[])[] {
  const fields = [on].flat();
  const paths = fields.map((field) => call.outputPath(field, "on", isArray(on) ? 51_134 : 51_186));
  if (paths.length === 0) throw call.malformed('"on" must name at least one field', 51_187);
  if (new Set(fields).size < fields.length)
    throw call.malformed('"on" must not contain duplicate fields', 31_465);
  return paths;
}

function changeOf(call: StageCall, whenMatched: Value, given: Value): Change {
  if (whenMatched === "merge")
    return (stored, result) => documentOf([...entriesOf(stored), ...entriesOf(result)]);
  if (!isArray(whenMatched)) return (_, result) => result;
  const own = call.variables(given);
  if (own.some(([name, expression]) => name === "new" && expression !== "$$ROOT"))
    throw call.malformed(
      "the variable $$new is reserved for the result document; choose another name",
      51_273,
    );
  const variables = [["new", "$$ROOT"] as const, ...own].map(
    ([name, expression]) => [name, call.compile(expression, name)] as const,
  );
  const inner = call.inner(variables.map(([name]) => name));
  call.run.stageCount += whenMatched.length;
  const stages = givenStages(whenMatched, `${call.at}.whenMatched`).map(
    ({ name, operand }, position) =>
      compileReshape(
        { [name]: operand },
        `${call.at}.whenMatched[${position}]`,
        expressionOptions(inner),
      ),
  );
  return async (stored, result) => {
    const evaluation = new Evaluation(result, call.within.scope);
    call.enter(
      inner,
      variables.map(([name, evaluate]) => [name, evaluation.weigh(evaluate(evaluation))] as const),
    );
    let document: DocumentValue = stored;
    for (const stage of stages) {
      document = stage(document, inner.scope);
      await call.run.wait();
    }
    return document;
  };
}
