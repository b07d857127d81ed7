import { KvsError } from "@kvs/env";
import { badArgument } from "../../base/arguments.ts";
import { type StandardSchema, deriveSchema } from "../../data/standard-schema.ts";
import { type RestoreLongs, longsOf } from "../collections/declared-longs.ts";
import { checkDocumentInput } from "../collections/document-input.ts";
import { type Issue, SchemaParts, type Validate, type Validated } from "./schema-parts.ts";

/** Runs a Standard Schema in the client, which turns what a program gives into what is stored. */
export class SchemaParser {
  readonly #schema: StandardSchema;
  readonly #owner: string;
  #namesId: boolean | undefined;
  #reads: { readonly longs: RestoreLongs | undefined } | undefined;
  #structure: { readonly parts: SchemaParts | undefined } | undefined;

  /** @param owner Names the collection or the queue in messages. */
  constructor(schema: StandardSchema, owner: string) {
    this.#schema = schema;
    this.#owner = owner;
  }

  /** Present if the schema declares longs. */
  get longs(): RestoreLongs | undefined {
    return (this.#reads ??= { longs: longsOf(this.#schema) }).longs;
  }

  /** Present if the schema's library lets KVS parse single fields. */
  get parts(): SchemaParts | undefined {
    return (this.#structure ??= { parts: SchemaParts.of(this.#schema) }).parts;
  }

  /** @throws {KvsError} `SCHEMA_VIOLATION`; `BAD_OPTION` for an asynchronous schema. */
  parse(given: unknown, { index, isLenient = false }: ParseOptions = {}): unknown {
    const result = this.settled((this.#schema["~standard"] as Validator).validate(given));
    if (result.issues === undefined) return result.value;
    if (isLenient) return given;
    throw this.violation(result.issues, index);
  }

  /** The result of a validation. @throws {KvsError} `BAD_OPTION` if it is a promise. */
  settled(result: ReturnType<Validate>): Validated {
    if (!("then" in result)) return result;
    result.catch(() => undefined); // the error below is the one to report
    // A write that waited for its schema would be overtaken by later ones, and even by the commit of its transaction.
    const message =
      `the schema of ${this.#owner} is asynchronous, or one of its functions threw an error; ` +
      "run such checks yourself before the write";
    throw badArgument("schema", message);
  }

  /** @param index The position of the value in its list. */
  violation(issues: readonly Issue[], index: number | undefined): KvsError {
    const [{ message, path: steps = [] } = { message: "it is invalid" }] = issues;
    const path = Array.from(steps, (step) =>
      String(typeof step === "object" ? step.key : step),
    ).join(".");
    const what = index === undefined ? "the value" : `the item at index ${index}`;
    const text = `the schema of ${this.#owner} rejected ${what}: ${path && `${path}: `}${message}`;
    const details = { path, ...(index !== undefined && { index }) };
    return new KvsError("SCHEMA_VIOLATION", text, { outcome: "none", details, cause: issues });
  }

  /** As `parse`. A schema that does not name `_id` would drop or refuse it, so the `_id` passes by such a schema. */
  parseDocument(given: unknown, options: ParseOptions): object {
    checkDocumentInput("insert", given);
    this.#namesId ??= namesId(deriveSchema(this.#schema));
    const whole = (given instanceof Map ? Object.fromEntries(given) : given) as { _id?: unknown };
    if (!Object.hasOwn(whole, "_id")) return this.parse(whole, options) as object;
    const { _id, ...rest } = whole;
    const parsed = this.parse(this.#namesId ? whole : rest, options);
    checkDocumentInput("insert", parsed);
    return _id === undefined ? parsed : { _id, ...parsed };
  }
}

export interface ParseOptions {
  /** The position of the value in its list. */
  readonly index?: number | undefined;
  /** Whether a value that the schema refuses is returned as it is. Default: false. */
  readonly isLenient?: boolean;
}

/** What is read of the interface Standard Schema, version 1. */
interface Validator {
  readonly vendor: string;
  readonly validate: Validate;
}

interface SchemaNode extends Partial<Record<"allOf" | "anyOf" | "oneOf", readonly SchemaNode[]>> {
  readonly properties?: object;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, SchemaNode>>;
}

/** Whether a JSON Schema, or one of its alternatives, has the property `_id`. */
function namesId(root: SchemaNode): boolean {
  const nodes = new Set([root]);
  for (const { properties = {}, allOf = [], anyOf = [], oneOf = [], $ref = "" } of nodes) {
    if ("_id" in properties) return true;
    const referred = root.$defs?.[$ref.replace("#/$defs/", "")] ?? root;
    for (const node of [...allOf, ...anyOf, ...oneOf, referred]) nodes.add(node);
  }
  return false;
}
