import {
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  decodeExactAt,
  decodeExactInto,
  decodeExactListedInTurns,
  decodedSizeInTurns,
} from "@kvs/codec";
import { KvsError, type Trace, isKvsError } from "@kvs/env";
import { type SchemaRules, decodeRules } from "@kvs/protocol";
import { describeIdOf } from "../database/document-id.ts";
import { type RowAccess } from "../database/row-access.ts";
import { spaceOfRow, storedDocument } from "../database/rows.ts";
import { wholeBytes } from "../database/write-operation.ts";
import { type DocumentChange } from "../indexes/index-changes.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { type CompiledSchema, type SchemaViolation, compileSchema } from "./compile-schema.ts";

/**
 * Errors of schemas. The request has no effect, and a repetition fails the same way.
 *
 * - `SCHEMA_VIOLATION`: the document would break the schema of its collection; the message names path, rule and value.
 *   Change the document or the schema.
 */
export type SchemaErrorCode = "SCHEMA_VIOLATION";

/** What a check may take of the turn and of memory. */
export type CheckMeans = Pick<RowAccess, "budget" | "sortSpace">;

type Found = SchemaViolation | undefined;

/** The compiled schema of a collection, with its level and action. */
export class CollectionSchema {
  readonly encoded: Uint8Array;
  readonly #rules: SchemaRules;
  readonly #compiled: CompiledSchema;

  /** @param encoded `SchemaRules`. @throws {KvsError} as `decodeRules` and `compileSchema`. */
  constructor(encoded: Uint8Array) {
    this.encoded = encoded;
    this.#rules = decodeRules(encoded);
    this.#compiled = compileSchema(this.#rules.schema, "schema", { allowsId: true });
  }

  /**
   * Checks the documents that a write puts. With the action `warn`, one event tells of all that break the schema.
   *
   * @throws {KvsError} `SCHEMA_VIOLATION`, `MEMORY_LIMIT`.
   */
  async enforce(
    changes: readonly DocumentChange[],
    means: CheckMeans,
    trace: Trace,
  ): Promise<void> {
    const { validationLevel, validationAction } = this.#rules;
    let [first, count]: [Found, number] = [undefined, 0];
    for (const change of changes) {
      if (change.type !== "put") continue;
      const pause = means.budget.wait();
      if (pause !== undefined) await pause;
      const document = storedDocument(change.key, change.value);
      const checking = this.check(document, means);
      const violation = checking instanceof Promise ? await checking : checking;
      if (violation === undefined) continue;
      const excusing = validationLevel === "moderate" ? change.before : undefined;
      if (excusing !== undefined && (await this.check(storedDocument(change.key, excusing), means)))
        continue;
      if (validationAction === "error") throw refusal(document, violation);
      first ??= violation;
      count++;
    }
    if (first === undefined) return;
    const fields = {
      space: spaceOfRow(changes[0]!.key),
      documents: count,
      rule: first.rule,
      at: first.schemaPath,
    };
    trace.event("warn", "query.schema", "a write breaks the schema of its collection", fields);
  }

  /** The first rule that a document breaks. One that cannot be checked within the bounds breaks the rule `limit`. */
  check(document: StoredDocument, means: CheckMeans): Found | Promise<Found> {
    const { id, data } = document;
    if (data.length > SHORT_DOCUMENT_BYTES) return this.#checkLong(document, means);
    return this.#checkValue(
      id === undefined ? decodeExactAt(data, 0) : decodeExactInto(data, { _id: id }),
      means,
    );
  }

  async #checkLong(document: StoredDocument, means: CheckMeans): Promise<Found> {
    const { budget, sortSpace } = means;
    const bytes = wholeBytes(document);
    const check = async (): Promise<Found> =>
      this.#checkValue(await decodeExactListedInTurns(bytes, budget), means);
    if (sortSpace.decoding === undefined) return check();
    return sortSpace.decoding.run(await decodedSizeInTurns(bytes, budget), check);
  }

  #checkValue(value: DocumentValue, { budget }: CheckMeans): Found | Promise<Found> {
    try {
      const found = this.#compiled.inTurns(value, budget);
      return found instanceof Promise ? found.catch(beyondBounds) : found;
    } catch (error) {
      return beyondBounds(error);
    }
  }
}

/** Thrown as it is, such an error would stop a report, and refuse a write that should only be warned of. */
function beyondBounds(error: unknown): SchemaViolation {
  if (!isKvsError(error, "QUERY_SCHEMA_LIMIT")) throw error;
  const message = `the document cannot be checked (limit): ${error.message}`;
  return { path: "", rule: "limit", value: undefined, message, schemaPath: "schema" };
}

function refusal(
  document: StoredDocument,
  { message, rule, schemaPath }: SchemaViolation,
): KvsError<SchemaErrorCode> {
  const text = `document ${describeIdOf(document)} breaks the schema of its collection: ${message}`;
  return new KvsError("SCHEMA_VIOLATION", text, {
    outcome: "none",
    details: { rule, schemaPath, mongoCode: 121 },
  });
}
