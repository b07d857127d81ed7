import { type DocumentValue, type Turns } from "@kvs/codec";
import { type Random, type TimeZones, type ValueSource, isKvsError } from "@kvs/env";
import { type Collation } from "../collation/collation.ts";
import { type FilterNode, fieldsOf } from "../filter/filter-node.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { SlicedFilter } from "../filter/sliced-filter.ts";
import { type CompiledSchema, type SchemaViolation, compileSchema } from "./compile-schema.ts";

/** What a validator's expressions know beside the document. */
export interface ValidatorDependencies {
  readonly budget: Turns;
  readonly random?: Random;
  readonly timeZones?: TimeZones | undefined;
  readonly valueSource?: ValueSource | undefined;
  nowMs?(): number;
}

/** A filter that the documents of a collection must match. Its conditions are tried one by one, to name the one that fails. */
export class Validator {
  readonly #conditions: readonly { readonly node: FilterNode; readonly schema?: CompiledSchema }[];
  readonly #collation: Collation | undefined;
  readonly #scope = { nowMs: 0 };
  #filter: SlicedFilter | undefined;

  /** @throws {KvsError} as `parseFilter`. */
  constructor(filter: object, collation: Collation | undefined) {
    const parsed = parseFilter(filter);
    this.#conditions = (parsed.type === "and" ? parsed.filters : [parsed]).map((node) =>
      node.type === "jsonSchema"
        ? { node, schema: compileSchema(node.schema, "validator.$jsonSchema") }
        : { node },
    );
    this.#collation = collation;
  }

  /** The first condition that an exact document of so many bytes does not meet. */
  async check(
    document: DocumentValue,
    bytes: number,
    deps: ValidatorDependencies,
  ): Promise<SchemaViolation | undefined> {
    const { budget, random, timeZones } = deps;
    const nowMs = Math.floor((deps.valueSource ?? deps).nowMs?.() ?? 0);
    Object.assign(this.#scope, { nowMs, random, timeZones });
    this.#filter ??= new SlicedFilter(budget, this.#collation, this.#scope);
    for (const { node, schema } of this.#conditions) {
      const violation = await schema?.inTurns(document, budget);
      if (violation !== undefined) return violation;
      if (schema !== undefined) continue;
      try {
        if (!(await this.#filter.matches(node, document, bytes))) return unmet(node, "is not met");
      } catch (error) {
        if (!isKvsError(error, "QUERY_EXPRESSION_FAILED", "QUERY_EXPRESSION_LIMIT")) throw error;
        return unmet(node, `cannot be evaluated: ${error.message}`);
      }
    }
    return undefined;
  }
}

function unmet(node: FilterNode, what: string): SchemaViolation {
  const fields = node.type === "field" ? [node.path] : fieldsOf(node);
  const path = fields === "all" ? "" : [...new Set(fields)].join(", ");
  const message = `the condition of the validator on ${path || "the document"} ${what}`;
  return { path, rule: "validator", value: undefined, message, schemaPath: "validator" };
}
