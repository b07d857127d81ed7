import {
  type DocumentValue,
  decodeExact,
  decodeExactAt,
  decodeExactInto,
  decodeExactListedInTurns,
  decodedSizeInTurns,
  isShortDocument,
} from "@kvs/codec/internal";
import { KvsError, type Soon, type Trace, isKvsError } from "@kvs/env";
import {
  CATALOG_OPTIONS,
  type CreateCollectionOptions,
  Encoded,
  type NextSchema,
  type ValidatorOptions,
  decodeOptions,
  decodeRules,
  protocolError,
} from "@kvs/protocol/internal";
import { parseCollation } from "../language/collation/collation.ts";
import { describeIdOf, idOf } from "../rows/document-id.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { spaceOfRow, storedDocument } from "../rows/rows.ts";
import { parseFilter } from "../language/filter/parse-filter.ts";
import { showValue } from "../language/show-value.ts";
import { type StoredDocument, wholeBytes } from "../language/sort/sorted-runs.ts";
import { type SchemaViolation, compileSchema } from "../language/schema/compile-schema.ts";
import { Defaults } from "../language/schema/defaults.ts";
import { errInfoOf } from "../language/schema/err-info.ts";
import { Validator, type ValidatorDependencies } from "../language/schema/validator.ts";
import { type DocumentChange } from "../rows/write-parts.ts";

/**
 * Errors of schemas. The request has no effect, and a repetition fails the same way.
 *
 * - `SCHEMA_VIOLATION`: the document does not match its collection's schema or validator. The message names the field, the
 *   rule and the value. Change the document or the schema.
 */
export type SchemaErrorCode = "SCHEMA_VIOLATION";

/** What a check may take of the turn and of memory. */
export type CheckDependencies = Pick<RowAccess, "sortSpace"> & ValidatorDependencies;

type Found = SchemaViolation | undefined;

/** Looks at an exact document of so many bytes. */
type Test<T = Found> = (document: DocumentValue, bytes: number, deps: CheckDependencies) => Soon<T>;

/** The compiled schema or validator of a collection, with its level and action. */
export class CollectionSchema {
  readonly #rules: ValidatorOptions;
  readonly #test: Test;
  readonly #validator: Validator | undefined;

  private constructor(rules: ValidatorOptions, test: Test, validator?: Validator) {
    this.#rules = rules;
    this.#test = withinBounds(test);
    this.#validator = validator;
  }

  /** @param encoded `SchemaRules`. @throws {KvsError} as `decodeRules` and `compileSchema`. */
  static of(encoded: Uint8Array): CollectionSchema {
    const rules = decodeRules(encoded);
    const compiled = compileSchema(rules.schema, "schema", { allowsId: true });
    return new CollectionSchema(rules, (document, _bytes, { budget }) =>
      compiled.inTurns(document, budget),
    );
  }

  /** `undefined` if the options demand nothing. */
  static ofValidator(options: CreateCollectionOptions): CollectionSchema | undefined {
    if (options.validator === undefined || options.validationLevel === "off") return undefined;
    const validator = new Validator(options.validator, parseCollation(options.collation));
    return new CollectionSchema(options, (...given) => validator.check(...given), validator);
  }

  /**
   * Checks the documents that a write puts. With the action `warn`, one event tells of all that break the schema.
   *
   * @param isModerate Whether the level `strict` acts as `moderate`.
   * @throws {KvsError} `SCHEMA_VIOLATION`, `MEMORY_LIMIT`.
   */
  async enforce(
    changes: readonly DocumentChange[],
    deps: CheckDependencies,
    trace: Trace,
    isModerate: boolean,
  ): Promise<void> {
    const { validationAction } = this.#rules;
    let [first, count]: [Found, number] = [undefined, 0];
    for (const change of changes) {
      if (change.type !== "put") continue;
      const pause = deps.budget.wait();
      if (pause !== undefined) await pause;
      const document = storedDocument(change.key, change.value);
      const checking = this.check(document, deps);
      const violation = checking instanceof Promise ? await checking : checking;
      if (violation === undefined) continue;
      const excusing = this.#excusing(change, isModerate);
      if (excusing !== undefined && (await this.check(storedDocument(change.key, excusing), deps)))
        continue;
      if (validationAction !== "warn") throw await this.#refusal(document, violation, deps);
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
    trace.event("warn", "query.schema", "a write violates the schema of its collection", fields);
  }

  /** The earlier document, if the change is allowed when that one breaks the schema too. */
  #excusing({ before }: DocumentChange, isModerate: boolean): Uint8Array | undefined {
    return isModerate || this.#rules.validationLevel === "moderate" ? before : undefined;
  }

  /**
   * The first rule that a document breaks. One that cannot be checked within the bounds breaks the rule `limit`.
   *
   * @param defaults Are filled in before the check.
   */
  check(document: StoredDocument, deps: CheckDependencies, defaults?: Defaults): Soon<Found> {
    if (defaults === undefined) return testStored(document, deps, this.#test);
    return testStored(document, deps, (value, bytes) =>
      this.#test(defaults.fill(value, undefined, false), bytes, deps),
    );
  }

  async #refusal(
    document: StoredDocument,
    { message, rule, schemaPath }: SchemaViolation,
    deps: CheckDependencies,
  ): Promise<KvsError<SchemaErrorCode>> {
    const validator = this.#validator;
    // A document that has met the bounds of the check would only meet them again.
    const describing =
      validator && rule !== "limit"
        ? testStored(document, deps, (...given) => validator.describe(...given))
        : undefined;
    const info = validator && { errInfo: errInfoOf(idOf(document), await describing) };
    const text = `document ${describeIdOf(document)} violates the schema of its collection: ${message}`;
    return new KvsError("SCHEMA_VIOLATION", text, {
      outcome: "none",
      details: { rule, schemaPath, mongoCode: 121, ...info },
    });
  }
}

/** What a migration leads to: `Declaration.next`, compiled. */
export interface NextDemands {
  readonly schemas: readonly CollectionSchema[];
  readonly defaults: Defaults | undefined;
}

/** @param options Those of the collection, whose collation applies. @throws {KvsError} if a part is invalid. */
export function compileNext(encoded: Uint8Array, options?: CreateCollectionOptions): NextDemands {
  const { rules, validator, defaults } = (decodeExact(encoded) ?? {}) as NextSchema;
  if ([rules, validator, defaults].some((each) => each && !(each instanceof Uint8Array)))
    throw protocolError("PROTOCOL_BAD_REQUEST", "the parts of a next schema must be bytes");
  const asked = validator ? decodeOptions(new Encoded(validator), CATALOG_OPTIONS.declare) : {};
  checkValidator(asked);
  const collation = options?.collation && { collation: options.collation };
  const schemas = [
    rules && CollectionSchema.of(rules),
    CollectionSchema.ofValidator({ ...asked, ...collation }),
  ].filter((each) => each !== undefined);
  return { schemas, defaults: defaults && Defaults.of(defaults) };
}

/** Whether the document in a row breaks no rule of these schemas. */
export async function isAccepted(
  schemas: readonly CollectionSchema[],
  key: Uint8Array,
  row: Uint8Array,
  deps: CheckDependencies,
): Promise<boolean> {
  for (const schema of schemas)
    if ((await schema.check(storedDocument(key, row), deps)) !== undefined) return false;
  return true;
}

/** Calls `test` with the exact document. A long one is decoded over several turns. */
export function testStored<T>(
  document: StoredDocument,
  deps: CheckDependencies,
  test: Test<T>,
): Soon<T> {
  const { id, data } = document;
  if (!isShortDocument(data.length, deps.budget)) return testLong(document, deps, test);
  return test(
    id === undefined ? decodeExactAt(data, 0) : decodeExactInto(data, { _id: id }),
    data.length + (id?.length ?? 0),
    deps,
  );
}

async function testLong<T>(
  document: StoredDocument,
  deps: CheckDependencies,
  test: Test<T>,
): Promise<T> {
  const { budget, sortSpace } = deps;
  const bytes = wholeBytes(document);
  const run = async (): Promise<T> =>
    test(await decodeExactListedInTurns(bytes, budget), bytes.length, deps);
  if (sortSpace.decoding === undefined) return run();
  return sortSpace.decoding.run(await decodedSizeInTurns(bytes, budget), run);
}

function withinBounds(test: Test): Test {
  return (value, bytes, deps) => {
    try {
      const found = test(value, bytes, deps);
      return found instanceof Promise ? found.catch(beyondBounds) : found;
    } catch (error) {
      return beyondBounds(error);
    }
  };
}

const CHOICES = {
  validationLevel: ["strict", "moderate", "off"],
  validationAction: ["error", "warn"],
} as const;

/** @throws {KvsError} `BAD_OPTION`; as `parseFilter`. */
export function checkValidator(options: ValidatorOptions): void {
  for (const name of ["validationLevel", "validationAction"] as const) {
    const [given, choices]: [unknown, readonly unknown[]] = [options[name], CHOICES[name]];
    if (given === undefined || choices.includes(given)) continue;
    const message = `"${name}" must be one of ${choices.join(", ")}, but got ${showValue(given as never)}`;
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 2 } });
  }
  if (options.validator !== undefined) parseFilter(options.validator);
}

/** Thrown as it is, such an error would stop a report, and refuse a write that should only be warned of. */
function beyondBounds(error: unknown): SchemaViolation {
  if (!isKvsError(error, "QUERY_SCHEMA_LIMIT")) throw error;
  const message = `the document is too complex to validate (rule "limit"): ${error.message}`;
  return { path: "", rule: "limit", value: undefined, message, schemaPath: "schema" };
}
