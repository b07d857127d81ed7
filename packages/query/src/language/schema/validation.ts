import {
  type AnyDocument,
  type DocumentValue,
  ListedObject,
  type Turns,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Steps, assert } from "@kvs/env/internal";
import { queryError } from "../query-error.ts";

/** The first rule that a value breaks. */
export interface Failure {
  /** From the value up to the document: each level appends its name on the way back. */
  readonly names: (string | number)[];
  readonly keyword: Keyword;
  readonly value: DocumentValue | undefined;
}

/** One keyword at one place of a schema. */
export interface Keyword {
  readonly name: string;
  /** The place, for a message. */
  readonly at: string;
  /** Completes "… must". */
  readonly demand: string;
}

/** A rule that is decided in one step. */
export interface QuickRule extends Keyword {
  holds(value: DocumentValue): boolean;
}

/** A rule that looks into members, elements or long texts. */
export type DeepRule = (value: DocumentValue, validation: Validation) => Steps<Failure | undefined>;

/** A compiled schema or subschema. */
export class SchemaNode {
  /** As it was given, and where: by the names that lead to it, and for a message. */
  readonly schema: DocumentValue;
  readonly path: readonly string[];
  readonly at: string;
  readonly quick: QuickRule[] = [];
  readonly deep: DeepRule[] = [];
  /** The subschemas that are applied to the very same value. A cycle of these would never end. */
  readonly inPlace: SchemaNode[] = [];

  constructor(schema: DocumentValue, path: readonly string[], at: string) {
    this.schema = schema;
    this.path = path;
    this.at = at;
  }
}

/** Steps for one document where others can have turns meanwhile: some ten seconds. A step is one subschema on one value. */
const SCHEMA_STEPS_MAX: number = 1 << 26;
/** The same where they cannot. */
const SCHEMA_STEPS_AT_ONCE_MAX: number = 1 << 20;
/** Subschemas that are applied within each other: five for each level of the deepest document. The stack holds thousands. */
const NESTING_MAX = 640;
/** Steps between two looks at the clock. */
const SLICE_STEPS = 1024;

/** The check of one document. It counts the work, pauses it, and ends it at its bounds. */
export class Validation {
  readonly turns: Turns | undefined;
  /** The document whose `_id` is allowed though the schema does not name it. */
  readonly ownerOfId: DocumentValue | undefined;
  readonly #stepsMax: number;
  #steps = 0;
  #lookAt = SLICE_STEPS;
  #nesting = 0;

  constructor(turns?: Turns, ownerOfId?: DocumentValue) {
    this.turns = turns;
    this.ownerOfId = ownerOfId;
    this.#stepsMax = turns === undefined ? SCHEMA_STEPS_AT_ONCE_MAX : SCHEMA_STEPS_MAX;
  }

  /** @throws {KvsError} `QUERY_SCHEMA_LIMIT`, `QUERY_TEXT_TOO_LONG`. */
  *apply(node: SchemaNode, value: DocumentValue): Steps<Failure | undefined> {
    const pause = this.spend(1);
    if (pause !== undefined) yield pause;
    for (const rule of node.quick) if (!rule.holds(value)) return failure(rule, value);
    if (++this.#nesting > NESTING_MAX)
      throw limit(`applies more than ${NESTING_MAX} nested subschemas`);
    let found: Failure | undefined;
    for (let at = 0; found === undefined && at < node.deep.length; at++) {
      found = yield* node.deep[at]!(value, this);
    }
    this.#nesting--;
    return found;
  }

  /** Counts work. The caller yields the promise, if there is one. */
  spend(steps: number): Promise<void> | undefined {
    this.#steps += steps;
    if (this.#steps < this.#lookAt) return undefined;
    if (this.#steps > this.#stepsMax) throw limit(`takes more than ${this.#stepsMax} steps`);
    this.#lookAt = this.#steps + SLICE_STEPS;
    return this.turns?.wait();
  }

  /** The member of this name. If there is none, a dotted name is a path through objects, as in MongoDB. */
  member(document: AnyDocument, name: string): DocumentValue | undefined {
    this.#steps += 1 + ((ListedObject.listsOf(document)?.names.length ?? 0) >> 3);
    const value = memberOf(document, name);
    const dot = value === undefined ? name.indexOf(".") : -1;
    if (dot < 0) return value;
    const inner = memberOf(document, name.slice(0, dot));
    return isDocument(inner) ? this.member(inner, name.slice(dot + 1)) : undefined;
  }
}

export function failure(keyword: Keyword, value: DocumentValue | undefined): Failure {
  return { names: [], keyword, value };
}

/** The failure of a member or element, as one of its parent. */
export function within(name: string | number, found: Failure): Failure {
  found.names.push(name);
  return found;
}

/** The members of an exact document. Those of a very large one are listed already. */
export function membersOf(document: AnyDocument): {
  readonly names: readonly string[];
  readonly values: readonly DocumentValue[];
} {
  if (document instanceof Map)
    return { names: [...document.keys()], values: [...document.values()] };
  return (
    ListedObject.listsOf(document) ?? {
      names: Object.keys(document),
      values: Object.values(document),
    }
  );
}

/** Runs the steps of a validation that has no turns, and so nothing to wait for. */
export function withoutTurns<T>(work: Steps<T>): T {
  const step = work.next();
  assert(step.done === true, "work without turns never pauses");
  return step.value;
}

function limit(problem: string): Error {
  const message = `validating one document against the schema ${problem}; use fewer alternatives, or split the document`;
  return queryError("QUERY_SCHEMA_LIMIT", message);
}
