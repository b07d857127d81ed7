import { type DocumentObject, type DocumentValue, type Turns } from "@kvs/codec";
import { type Random, type Soon, type TimeZones, type ValueSource, isKvsError } from "@kvs/env";
import { type Collation } from "../collation/collation.ts";
import { type FilterNode, fieldsOf } from "../filter/filter-node.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { SlicedFilter } from "../filter/sliced-filter.ts";
import { type CompiledSchema, type SchemaViolation, compileSchema } from "./compile-schema.ts";
import { type Clause, clauseOf, detailsOf } from "./err-info.ts";

/** What a validator's expressions know beside the document. */
export interface ValidatorDependencies {
  readonly budget: Turns;
  readonly random?: Random;
  readonly timeZones?: TimeZones | undefined;
  readonly valueSource?: ValueSource | undefined;
  calendarMs?(): number;
}

/** A filter that the documents of a collection must match. Its conditions are tried one by one, to name the one that fails. */
export class Validator {
  readonly #conditions: readonly { readonly node: FilterNode; readonly schema?: CompiledSchema }[];
  readonly #collation: Collation | undefined;
  readonly #scope = { nowMs: 0 };
  readonly #given: object;
  #filter: SlicedFilter | undefined;
  /** Compiled when the first document is refused. */
  #clause: Clause | undefined;

  /** @throws {KvsError} as `parseFilter`. */
  constructor(filter: object, collation: Collation | undefined) {
    const parsed = parseFilter(filter);
    this.#conditions = (parsed.type === "and" ? parsed.filters : [parsed]).map((node) =>
      node.type === "jsonSchema"
        ? { node, schema: compileSchema(node.schema, "validator.$jsonSchema") }
        : { node },
    );
    this.#collation = collation;
    this.#given = filter;
  }

  /** The first condition that an exact document of so many bytes does not meet. */
  async check(
    document: DocumentValue,
    bytes: number,
    deps: ValidatorDependencies,
  ): Promise<SchemaViolation | undefined> {
    const filter = this.#filterFor(deps);
    for (const { node, schema } of this.#conditions) {
      const violation = await schema?.inTurns(document, deps.budget);
      if (violation !== undefined) return violation;
      if (schema !== undefined) continue;
      const problem = await problemOf(() => filter.matches(node, document, bytes));
      if (problem !== undefined) return unmet(node, problem);
    }
    return undefined;
  }

  /** The `details` of MongoDB's `errInfo` for a document that `check` refuses; `undefined` if they would take too long. */
  async describe(
    document: DocumentValue,
    bytes: number,
    deps: ValidatorDependencies,
  ): Promise<DocumentObject | undefined> {
    const filter = this.#filterFor(deps);
    const meets = async (node: FilterNode): Promise<boolean> =>
      (await problemOf(() => filter.matches(node, document, bytes))) === undefined;
    try {
      this.#clause ??= clauseOf(this.#given as DocumentValue);
      return await detailsOf(this.#clause, { document, turns: deps.budget, meets });
    } catch (error) {
      // It evaluates rules that `check` has not reached.
      if (!isKvsError(error, "QUERY_SCHEMA_LIMIT", "QUERY_TEXT_TOO_LONG")) throw error;
      return undefined;
    }
  }

  #filterFor(deps: ValidatorDependencies): SlicedFilter {
    const { budget, random, timeZones } = deps;
    const nowMs = Math.floor(deps.valueSource?.nowMs() ?? deps.calendarMs?.() ?? 0);
    Object.assign(this.#scope, { nowMs, random, timeZones });
    return (this.#filter ??= new SlicedFilter(budget, this.#collation, this.#scope));
  }
}

/** Why a condition refuses a document; `undefined` if it does not. */
async function problemOf(matches: () => Soon<boolean>): Promise<string | undefined> {
  try {
    return (await matches()) ? undefined : "is not met";
  } catch (error) {
    if (!isKvsError(error, "QUERY_EXPRESSION_FAILED", "QUERY_EXPRESSION_LIMIT")) throw error;
    return `cannot be evaluated: ${error.message}`;
  }
}

function unmet(node: FilterNode, what: string): SchemaViolation {
  const fields = node.type === "field" ? [node.path] : fieldsOf(node);
  const path = fields === "all" ? "" : [...new Set(fields)].join(", ");
  const message = `the validator's condition on ${path || "the document"} ${what}`;
  return { path, rule: "validator", value: undefined, message, schemaPath: "validator" };
}
