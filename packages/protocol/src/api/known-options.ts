import { closestName } from "@kvs/env";
import { describeGiven } from "./arguments.ts";
import type {
  AggregateOptions,
  CollectionOptions,
  DocumentCondition,
  UpdateOptions,
} from "./collection.ts";
import type { FindQuery } from "./cursor.ts";
import type { KeyOperation, KeyRangeOptions, PutOptions, VersionCondition } from "./key-value.ts";
import { protocolError } from "../protocol-error.ts";
import type { ReadOptions } from "./read-options.ts";
import type { ValidationOptions } from "../requests/schema-rules.ts";

/** Lists every option of a type, so that the compiler reports a missing one. */
export type OptionNames<T extends object> = { readonly [Name in keyof T]-?: true };

/**
 * Rejects unknown options. A misspelt option would otherwise be ignored: a find would return every document, a value
 * would never expire, a write would lose its condition.
 */
export class KnownOptions<T extends object> {
  readonly #call: string;
  readonly #names: ReadonlySet<string>;
  readonly #advice: (name: string) => string | undefined;

  /**
   * @param call The name of the method, for messages.
   * @param advice Advice for an unknown name, where suggesting the closest name is not enough.
   */
  constructor(
    call: string,
    names: NoInfer<OptionNames<T>>,
    advice: (name: string) => string | undefined = () => undefined,
  ) {
    this.#call = call;
    this.#names = new Set(Object.keys(names));
    this.#advice = advice;
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  /**
   * Returns the checked options, or an empty object for `undefined`.
   *
   * @throws {KvsError} `BAD_OPTION` for a value that is not an object, and for a member that is unknown, unless it is
   *   `undefined`: that counts as not given.
   *
   * Cost: a look-up for each member; nothing is allocated.
   */
  read(options: T | undefined): T {
    if (options === undefined) return NONE as T;
    if (typeof options !== "object" || options === null) throw this.#noObject(options);
    for (const name in options) {
      if (!this.#names.has(name)) this.#refuse(options, name);
    }
    return options;
  }

  #refuse(options: T, name: string): void {
    // Inherited members, such as additions to `Object.prototype`, are not options.
    if (!Object.hasOwn(options, name) || options[name as keyof T] === undefined) return;
    if (Array.isArray(options)) throw this.#noObject(options);
    const nearest = name.startsWith("$") ? undefined : closestName(name, [...this.#names]);
    const advice = this.#advice(name) ?? (nearest === undefined ? this.#list() : undefined);
    const parts = nearest === undefined ? [] : [`did you mean ${nearest}?`];
    if (advice !== undefined) parts.push(nearest === undefined ? advice : capitalised(advice));
    const shown = JSON.stringify(name.slice(0, 40));
    const message = `${this.#call} has no option ${shown}; ${parts.join(" ")}`;
    throw protocolError("BAD_OPTION", message, { details: { option: name.slice(0, 40) } });
  }

  #noObject(options: unknown): Error {
    const message = `the options of ${this.#call} are an object, not ${describeGiven(options, this.#list())}`;
    return protocolError("BAD_OPTION", message);
  }

  #list(): string {
    return this.#names.size === 0 ? "it takes none yet" : `it takes ${[...this.#names].join(", ")}`;
  }
}

function capitalised(sentence: string): string {
  return sentence.slice(0, 1).toUpperCase() + sentence.slice(1);
}

const NONE: object = Object.freeze({});

const READ: OptionNames<ReadOptions> = { consistency: true, maxStalenessMs: true };

export const FIND_QUERY: KnownOptions<FindQuery> = new KnownOptions(
  "find",
  {
    filter: true,
    sort: true,
    skip: true,
    limit: true,
    projection: true,
    let: true,
    collation: true,
    hint: true,
    maxTimeMS: true,
    comment: true,
  },
  (name) => `conditions belong in the filter: find({filter: {${name.slice(0, 40)}: …}})`,
);
export const AGGREGATE_OPTIONS: KnownOptions<AggregateOptions> = new KnownOptions("aggregate", {
  let: true,
  collation: true,
  hint: true,
  maxTimeMS: true,
  comment: true,
  bypassValidation: true,
  exact: true,
  ...READ,
});
export const READ_OPTIONS: KnownOptions<ReadOptions> = new KnownOptions("a read", READ, (name) =>
  FIND_QUERY.has(name) ? `it is part of the query: find({filter: …, ${name}: …})` : undefined,
);
export const PUT_OPTIONS: KnownOptions<PutOptions> = new KnownOptions("put", {
  ttlMs: true,
  ifVersion: true,
});
export const DELETE_OPTIONS: KnownOptions<VersionCondition & DocumentCondition> = new KnownOptions(
  "delete",
  { ifVersion: true },
);
export const SCAN_OPTIONS: KnownOptions<KeyRangeOptions> = new KnownOptions("scan", {
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  prefix: true,
  reverse: true,
  limit: true,
  keysOnly: true,
  ...READ,
});
export const UPDATE_OPTIONS: KnownOptions<UpdateOptions> = new KnownOptions("update", {
  upsert: true,
  ifVersion: true,
});
export const VALIDATION_OPTIONS: KnownOptions<ValidationOptions> = new KnownOptions("setSchema", {
  validationLevel: true,
  validationAction: true,
});
export const COLLECTION_OPTIONS: KnownOptions<CollectionOptions<object>> = new KnownOptions(
  "collection",
  {
    schema: true,
    validationLevel: true,
    validationAction: true,
    onSchemaChange: true,
    indexes: true,
    strictTypes: true,
  },
);

const PUT_OPERATION: KnownOptions<KeyOperation & { type: "put" }> = new KnownOptions(
  "a put of a batch",
  { type: true, key: true, value: true, ttlMs: true },
);
const DELETE_OPERATION: KnownOptions<KeyOperation & { type: "delete" }> = new KnownOptions(
  "a delete of a batch",
  { type: true, key: true },
);

/**
 * Checks the shape of one operation of a batch; the encoders check its key and value.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkOperation(operation: KeyOperation): void {
  if (typeof operation !== "object" || operation === null || Array.isArray(operation)) {
    const message = `an operation of a batch is {type: "put", key, value} or {type: "delete", key}, not ${describeGiven(operation)}`;
    throw protocolError("BAD_OPTION", message);
  }
  // An operation without a type is a put, as in the first release.
  const type = (operation as Partial<KeyOperation>).type ?? "put";
  if (type === "put") PUT_OPERATION.read(operation as KeyOperation & { type: "put" });
  else if (type === "delete") DELETE_OPERATION.read(operation as KeyOperation & { type: "delete" });
  else {
    const shown = JSON.stringify(type) ?? typeof type;
    const message = `an operation of a batch has the type put or delete, not ${shown.slice(0, 40)}`;
    throw protocolError("BAD_OPTION", message);
  }
}
