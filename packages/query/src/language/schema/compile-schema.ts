import {
  type DocumentObject,
  type DocumentValue,
  type Turns,
  decodeExact,
  encodeDocument,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { KvsError, andThen, finish } from "@kvs/env/internal";
import { queryError } from "../query-error.ts";
import { showValue } from "../show-value.ts";
import { BrokenRules } from "./broken-rules.ts";
import {
  readContains,
  readDependencies,
  readItems,
  readProperties,
  readSizes,
  readUniqueItems,
} from "./container-keywords.ts";
import { readCombinations, readCondition, readReferences } from "./logic-keywords.ts";
import {
  Compilation,
  type KeywordGroup,
  type SchemaReader,
  TYPE_MISMATCH,
  badSchema,
} from "./schema-reader.ts";
import { type Failure, type SchemaNode, Validation, withoutTurns } from "./validation.ts";
import { readChoices, readNumberLimits, readTextLimits, readType } from "./value-keywords.ts";

/** The first rule that a document breaks. */
export interface SchemaViolation {
  /** Dotted, as in a filter: `tags.2`. Empty for the document itself. */
  readonly path: string;
  /** The keyword. */
  readonly rule: string;
  /** `undefined` where a member is missing. */
  readonly value: DocumentValue | undefined;
  readonly message: string;
  /** Where the keyword stands in the schema. Unlike `path`, it has nothing of the document. */
  readonly schemaPath: string;
}

/** Checks exact documents. It throws `QUERY_SCHEMA_LIMIT` and `QUERY_TEXT_TOO_LONG` where it cannot decide. */
export interface CompiledSchema {
  (document: DocumentValue): SchemaViolation | undefined;
  /** The same with pauses, and so with a higher bound. No promise unless it pauses. */
  inTurns(
    document: DocumentValue,
    turns: Turns,
  ): SchemaViolation | undefined | Promise<SchemaViolation | undefined>;
  /** All rules that a document breaks, as in MongoDB's `errInfo`; `undefined` if there are none. */
  describe(document: DocumentValue, turns: Turns): Promise<DocumentObject | undefined>;
}

/** An encoded schema. Its longest `enum` is compiled in some 50 ms. */
export const SCHEMA_MAX_BYTES: number = 128 << 10;

/**
 * Compiles MongoDB's `$jsonSchema`, or a JSON Schema of the drafts 4 to 2020-12.
 *
 * No library does this, because any client can send a schema, and the leader checks it on the thread that sends its
 * heartbeats. The check must be able to pause, must end at a bound of work, and must compare BSON's numbers exactly. ajv and
 * schemasafe generate code that runs to its end, and the interpreting validators know only JSON's types and use backtracking
 * patterns.
 *
 * @param at Names the schema in messages.
 * @param options `allowsId`: the `_id` of the document is no additional property.
 * @throws {KvsError} `QUERY_BAD_OPERAND`, also for a keyword that would be ignored; `QUERY_BAD_REGEX`, `QUERY_TOO_LARGE`.
 */
export function compileSchema(
  schema: unknown,
  at: string,
  options?: { readonly allowsId: boolean },
): CompiledSchema {
  const given = readSchema(schema, at);
  const isStandard = isDocument(given) && memberOf(given, "$schema") !== undefined;
  const compilation = new Compilation(KEYWORDS, isStandard ? "javascript" : "mongodb", at);
  const root = compilation.compile(given, []);
  for (const link of compilation.links) link();
  refuseCycles([...compilation.nodes.values()], at);
  const check = (document: DocumentValue, turns?: Turns) =>
    new Validation(turns, options?.allowsId === true ? document : undefined).apply(root, document);
  return Object.assign((document: DocumentValue) => violationOf(withoutTurns(check(document))), {
    inTurns(document: DocumentValue, turns: Turns) {
      return andThen(finish(check(document, turns)), violationOf);
    },
    describe: async (document: DocumentValue, turns: Turns) =>
      finish(new BrokenRules(compilation, new Validation(turns)).ofRoot(root, document)),
  });
}

/** In the order in which their rules are tried. */
const KEYWORDS: readonly KeywordGroup[] = [
  readAnnotations,
  readType,
  readChoices,
  readNumberLimits,
  readTextLimits,
  readSizes,
  readProperties,
  readDependencies,
  readItems,
  readUniqueItems,
  readContains,
  readCombinations,
  readCondition,
  readReferences,
];

/** These describe, and demand nothing by the standard. Below the root, `$id` would change what `$ref` means. */
function readAnnotations(schema: SchemaReader): void {
  for (const name of ["title", "description", "$comment", "contentEncoding", "contentMediaType"])
    schema.text(name);
  for (const name of ["default", "examples", "deprecated", "readOnly", "writeOnly"])
    schema.take(name);
  if (schema.path.length === 0) for (const name of ["$schema", "$id"]) schema.text(name);
}

function readSchema(schema: unknown, at: string): DocumentValue {
  if (!isDocument(schema)) throw badSchema(at, "a schema must be an object", TYPE_MISMATCH);
  let bytes: Uint8Array;
  try {
    bytes = encodeDocument(schema);
  } catch (error) {
    throw error instanceof KvsError ? badSchema(at, error.message) : error;
  }
  if (bytes.length <= SCHEMA_MAX_BYTES) return decodeExact(bytes);
  const message =
    `at ${at}: the schema takes ${bytes.length} bytes, but the limit is ${SCHEMA_MAX_BYTES}; ` +
    "use $ref for repeated parts";
  throw queryError("QUERY_TOO_LARGE", message);
}

/** Takes away the nodes that no remaining one applies in place. Only a cycle leaves some. */
function refuseCycles(nodes: readonly SchemaNode[], at: string): void {
  const uses = new Map(nodes.map((node) => [node, 0]));
  for (const node of nodes) for (const part of node.inPlace) uses.set(part, uses.get(part)! + 1);
  const free = nodes.filter((node) => uses.get(node) === 0);
  for (const node of free) {
    for (const part of node.inPlace) {
      uses.set(part, uses.get(part)! - 1);
      if (uses.get(part) === 0) free.push(part);
    }
  }
  if (free.length < nodes.length)
    throw badSchema(
      at,
      "circular $ref: it refers back to itself without descending into a property or array element",
    );
}

/** A name in a document may be megabytes long. */
const NAME_CHARACTERS_MAX = 100;

function violationOf(found: Failure | undefined): SchemaViolation | undefined {
  if (found === undefined) return undefined;
  const { keyword, value } = found;
  const names = found.names.map((name) =>
    String(name).slice(0, NAME_CHARACTERS_MAX).toWellFormed(),
  );
  const path = names.toReversed().join(".");
  const actual = value === undefined ? "is missing" : `is ${showValue(value)}`;
  const message = `${names.length === 0 ? "the document" : path} ${actual}, and must ${keyword.demand} (${keyword.name})`;
  return {
    path,
    rule: keyword.name,
    value,
    message: message.toWellFormed(),
    schemaPath: keyword.at,
  };
}
