/** What a collection demands of its documents, and how that travels. */
import {
  type DocumentObject,
  type DocumentValue,
  decodeExact,
  encodeDocument,
  isDocument,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError, type Outcome, isKvsError, withoutCode } from "@kvs/env/internal";
import type { AnswerFormat } from "./answer-formats.ts";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { Encoded } from "../data/encoded.ts";
import { mapSchema, withoutEmptyLists } from "../data/json-schema.ts";
import { type Executor, PLAIN } from "../executors/executor.ts";
import { readId, writeId } from "./request-fields.ts";
import { deriveSchema, isStandardSchema } from "../data/standard-schema.ts";

/** A JSON Schema, or MongoDB's `$jsonSchema`. */
export type JsonSchema = object;

export interface ValidationOptions {
  /**
   * Which writes are checked. `moderate` allows any change to a document that is already invalid.
   * Default: `strict`.
   */
  readonly validationLevel?: "strict" | "moderate";
  /**
   * What happens to an invalid write. `error` refuses it. `warn` accepts it, and logs the violated
   * rule. Default: `error`.
   */
  readonly validationAction?: "error" | "warn";
}

/** The schema of a collection, as it is stored. */
export interface SchemaRules extends Required<ValidationOptions> {
  readonly schema: JsonSchema;
}

/**
 * Marks a collection whose schema and validator only `migrate` may change. See docs/migrations.md.
 */
export interface Declaration {
  /** The number of migrations in the definition that declared the collection. */
  readonly revision: number;
  /**
   * Set until the definition's migrations are complete. Until then, the validation level `strict`
   * acts as `moderate`, except for ruled callers.
   */
  readonly isMigrating?: true;
  /** Set if the definition has access rules for the collection, which `setRules` cannot replace. */
  readonly hasRules?: true;
  /** The encoded defaults that the database fills in. */
  readonly defaults?: Uint8Array;
  /**
   * The encoded schema that a migration leads to. While it is present, the database accepts the
   * documents that match either this schema or the stored one.
   */
  readonly next?: Uint8Array;
}

/** What `Declaration.next` encodes. */
export interface NextSchema {
  /** Encoded `SchemaRules`. */
  readonly rules?: Uint8Array | undefined;
  /** Encoded `ValidatorOptions`. */
  readonly validator?: Uint8Array | undefined;
  /** Encoded `FieldDefaults`. */
  readonly defaults?: Uint8Array | undefined;
}

/** What `Declaration.defaults` encodes: a JSON Schema that requires the fields with a constant default. */
export interface FieldDefaults {
  readonly default?: unknown;
  readonly required?: readonly string[] | undefined;
  readonly properties?: Readonly<Record<string, FieldDefaults>> | undefined;
  readonly additionalProperties?: FieldDefaults | undefined;
  readonly items?: FieldDefaults | undefined;
}

/** A report of the stored documents that violate a schema. */
export interface SchemaReport<Id = string> {
  /** The number of documents that were checked. */
  readonly checkedCount: number;
  /** The number of documents that violate the schema. */
  readonly invalidCount: number;
  /** The first 100 invalid documents in id order, each with the first rule that it violates. */
  readonly violations: readonly ReportedViolation<Id>[];
}

export interface ReportedViolation<Id = string> {
  readonly id: Id;
  /** The dotted path of the invalid value, or an empty string for the document itself. */
  readonly path: string;
  readonly rule: string;
  /** A description of the violation, which names the path, the rule and the value. */
  readonly message: string;
}

/** So many fit a screen or two, and an answer of 200 kB at most. */
export const REPORTED_VIOLATIONS_MAX = 100;

/** The report on a part of a collection. */
export interface SchemaCheck extends SchemaReport<DocumentValue> {
  /** Where the next part begins; `undefined` after the last. */
  readonly next: Uint8Array | undefined;
}

/**
 * Encodes `SchemaRules`. Equal arguments give equal bytes. The database checks the schema itself.
 *
 * @throws {KvsError} `BAD_OPTION`, `CODEC_…`.
 */
export function encodeRules(given: JsonSchema, options: ValidationOptions): Encoded {
  const { validationLevel = "strict", validationAction = "error" } = options;
  const schema = isStandardSchema(given) ? deriveSchema(given) : given;
  const rules = { schema, validationLevel, validationAction };
  checkRules(rules);
  // Encoding first refuses a cyclic object, on which `mapSchema` would overflow the stack.
  const exact = decodeExact(encodeDocument(schema as DocumentObject));
  const stored = { ...rules, schema: mapSchema(exact, withoutEmptyLists) };
  return new Encoded(encodeDocument(stored as DocumentObject));
}

/** Twice what a schema may take, so that the database can name that limit. */
const RULES_MAX_BYTES: number = 256 << 10;

/** The schema is an exact value. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function decodeRules(bytes: Uint8Array): SchemaRules {
  const rules = (decodeExact(bytes, { maxBytes: RULES_MAX_BYTES }) ?? {}) as unknown as SchemaRules;
  checkRules(rules);
  return rules;
}

function checkRules({ schema, validationLevel, validationAction }: SchemaRules): void {
  if (!isDocument(schema)) {
    throw badArgument(
      "schema",
      `the schema must be a zod schema or a JSON Schema, but got ${describeGiven(schema)}`,
    );
  }
  checkChoice("validationLevel", validationLevel, ["strict", "moderate"]);
  checkChoice("validationAction", validationAction, ["error", "warn"]);
}

function checkChoice(name: string, given: string, choices: readonly [string, string]): void {
  if (choices.includes(given)) return;
  throw badArgument(
    name,
    `${name} is "${choices[0]}" or "${choices[1]}", not ${describeGiven(given)}`,
  );
}

/** Checks a collection part by part, so that no request lasts long and a change of the leader loses nothing. */
export async function checkAgainst<Id>(
  executor: Executor,
  collection: string,
  rules: Encoded,
  defaults?: Uint8Array,
): Promise<SchemaReport<Id>> {
  const report = { checkedCount: 0, invalidCount: 0, violations: [] as ReportedViolation<Id>[] };
  let from: Uint8Array | undefined;
  do {
    const request = { type: "checkSchema", collection, rules, from, defaults } as const;
    const part = await executor.execute(request, PLAIN);
    report.checkedCount += part.checkedCount;
    report.invalidCount += part.invalidCount;
    for (const each of part.violations.slice(
      0,
      REPORTED_VIOLATIONS_MAX - report.violations.length,
    )) {
      report.violations.push({ ...each, id: toPlain(each.id) as Id });
    }
    from = part.next;
  } while (from !== undefined);
  return report;
}

/** The error of one step of a call, with what is known of the effect of the whole call. */
export function withOutcome(error: unknown, outcome: Outcome, when: string): unknown {
  if (!isKvsError(error) || error.outcome === outcome) return error;
  const { code, retryable, details } = error;
  const message = `${when}: ${withoutCode(error)}`;
  return new KvsError(code, message, { outcome, retryable, details, cause: error });
}

/** checked, invalid, next, [id, path, rule, message …] */
export const SCHEMA_CHECK: AnswerFormat<SchemaCheck> = {
  type: "value",
  fields: 4,
  write(frame, { checkedCount, invalidCount, next, violations }) {
    frame.uint(checkedCount);
    frame.uint(invalidCount);
    frame.bytesIfAny(next);
    frame.array(4 * violations.length);
    for (const { id, path, rule, message } of violations) {
      writeId(frame, id);
      for (const text of [path, rule, message]) frame.text(text);
    }
  },
  read(reader) {
    const [checkedCount, invalidCount, next] = [
      reader.uint(),
      reader.uint(),
      reader.bytesIfAny()?.slice(),
    ];
    const violations = Array.from({ length: reader.array() >> 2 }, () => ({
      id: readId(reader),
      path: reader.text(),
      rule: reader.text(),
      message: reader.text(),
    }));
    return { checkedCount, invalidCount, next, violations };
  },
};
