/**
 * Runs the checks and normalizers of a schema on a value that has the schema's output type.
 *
 * 1. No transform runs, because the value may have been read from the database.
 * 2. A wrong type, a missing field and an unknown field are left to the database. Its schema may be
 *    newer than this program's, and it also accepts exact values such as a `Double`.
 */
import { isDocument, toJson } from "@kvs/codec/internal";
import type { SchemaParser } from "./schema-parser.ts";
import type { Issue, SchemaPart, SchemaParts, Validate } from "./schema-parts.ts";

export interface Parsed {
  readonly value: unknown;
  /** The first check that has failed. Its path begins at the value. */
  readonly issue?: Issue | undefined;
  /** Whether the value does not have the node's type. */
  readonly isMismatch?: boolean;
}

/** An index, or a positional operator such as `$[]`. */
const POSITION = /^(?:\d+|\$.*)$/u;

export class FieldParser {
  readonly #parts: SchemaParts;
  readonly #parser: SchemaParser;

  constructor(parts: SchemaParts, parser: SchemaParser) {
    this.#parts = parts;
    this.#parser = parser;
  }

  /** Parses the value of the field at `path` below `node`. An empty path stands for the node itself. */
  parse(node: object | undefined, path: readonly string[], value: unknown): Parsed {
    if (node === undefined) return { value, isMismatch: true };
    const part = this.#parts.partOf(node);
    const isHere = path.length === 0;
    if (isHere && value === null && part.allowsNull === true) return { value };
    const parsed = this.#parseWithin(part, path, value);
    if (!isHere || parsed.isMismatch === true) return parsed;
    if (parsed.issue !== undefined) return isFallback(part, value) ? { value } : parsed;
    return part.check && !(value instanceof Map) ? this.#run(part.check, parsed.value) : parsed;
  }

  /** What an insert stores for a missing field. It has an issue if the field is required. */
  whenMissing(node: object): Parsed {
    const result = this.#parts.partOf(node).validate(undefined);
    if (!("then" in result)) return { value: result.value, issue: result.issues?.[0] };
    result.catch(() => undefined); // a function of the schema does not expect `undefined`
    return { value: undefined };
  }

  #parseWithin(part: SchemaPart, path: readonly string[], value: unknown): Parsed {
    const { stages, options, fields, items } = part;
    if (stages !== undefined) return this.#parseStages(stages, path, value);
    if (options !== undefined) return this.#parseOptions(options, path, value);
    const [name, ...rest] = path;
    if (name !== undefined) return this.parse(childOf(part, name), rest, value);
    if (fields === undefined && items === undefined) return this.#run(part.validate, value);
    const fits = items ? Array.isArray(value) : isDocument(value);
    return fits ? this.#parseMembers(part, value as object) : { value, isMismatch: true };
  }

  #parseStages(stages: readonly object[], path: readonly string[], value: unknown): Parsed {
    let parsed: Parsed = { value, isMismatch: path.length > 0 };
    for (const stage of stages) {
      const next = this.parse(stage, path, parsed.value);
      if (path.length > 0 && next.isMismatch === true && next.value === parsed.value && !next.issue)
        continue; // only another stage has the field
      parsed = next;
      if (next.issue !== undefined || next.isMismatch === true) break;
    }
    return parsed;
  }

  /** A path does not tell which option the document has. So a value stays if any option leaves it. */
  #parseOptions(options: readonly object[], path: readonly string[], value: unknown): Parsed {
    const fitting = options
      .map((option) => this.parse(option, path, value))
      .filter(({ isMismatch }) => isMismatch !== true);
    const valid = fitting.filter(({ issue }) => issue === undefined);
    const unchanged = path.length > 0 ? valid.find((each) => each.value === value) : undefined;
    return unchanged ?? valid[0] ?? fitting[0] ?? { value, isMismatch: true };
  }

  #parseMembers(part: SchemaPart, container: object): Parsed {
    const given = new Map(container instanceof Map ? container : Object.entries(container));
    const members = new Map(given);
    let issue: Issue | undefined;
    let isMismatch = Object.entries(part.fields ?? {}).some(
      ([name, field]) => given.get(name) === undefined && this.whenMissing(field).issue,
    );
    for (const [name, member] of given) {
      const child = childOf(part, name);
      if (member === undefined || child === undefined || (name === "_id" && !isField(part, name)))
        continue;
      const parsed = this.parse(child, [], member);
      members.set(name, parsed.value);
      isMismatch ||= parsed.isMismatch === true;
      issue ??= parsed.issue && below([name], parsed.issue);
    }
    const isSame = [...given].every(([name, member]) => Object.is(member, members.get(name)));
    return { value: isSame ? container : rebuilt(container, members), issue, isMismatch };
  }

  #run(validate: Validate, value: unknown): Parsed {
    const result = this.#parser.settled(validate(value));
    const issue = result.issues?.[0];
    if (issue === undefined) return { value: result.value };
    const isMismatch =
      issue.kind === "schema" || /^invalid_(?:type|value)$/u.test(issue.code ?? "");
    return isMismatch ? { value, isMismatch } : { value, issue };
  }
}

/** The issue of a value, as seen from the document that has the value at `path`. */
export function below(path: readonly string[], issue: Issue): Issue {
  return { ...issue, path: [...path, ...(issue.path ?? [])] };
}

/** A container of the same kind with other members. */
function rebuilt(container: object, members: Map<string, unknown>): object {
  if (container instanceof Map) return members;
  const plain = Object.fromEntries(members);
  return Array.isArray(container) ? Object.assign([], plain) : plain;
}

function childOf(part: SchemaPart, name: string): object | undefined {
  const { fields, otherFields, items, otherItems } = part;
  if (items === undefined) return isField(part, name) ? fields![name] : otherFields;
  return POSITION.test(name) ? (items[Number(name)] ?? otherItems) : undefined;
}

function isField({ fields = {} }: SchemaPart, name: string): boolean {
  return Object.hasOwn(fields, name);
}

/** `z.url().default("")` outputs a value that fails its own check. */
function isFallback({ fallback }: SchemaPart, value: unknown): boolean {
  const filled = fallback?.();
  return filled !== undefined && toJson(filled) === toJson(value);
}
