/** What is asked of both databases, and what they answer. All of it is exact document values, so it can be stored and shrunk. */
import {
  type DocumentValue,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
  toExact,
  toPlain,
} from "@kvs/codec/internal";

/** Calls on one collection, in their order. */
export type Scenario = {
  /** What the collection holds at first. Each has an `_id`. */
  readonly documents: readonly DocumentValue[];
  readonly calls: readonly Call[];
};

export type Method =
  | "find"
  | "countDocuments"
  | "distinct"
  | "aggregate"
  | "createIndex"
  // It replaces the collection. MongoDB is not told of `insertionOrder`, and takes `changeCollection` as `collMod`.
  | `${"create" | "change"}Collection`
  // The next `operand` documents of the scenario's one tailable cursor, which the first such call opens.
  | "tail"
  | "insertMany"
  | "bulkWrite"
  | `${"update" | "delete"}${"One" | "Many"}`
  | "replaceOne"
  | `findOneAnd${"Update" | "Replace" | "Delete"}`;

/** A call of a method that both databases have, mostly under this name. */
export type Call = {
  readonly method: Method;
  readonly filter?: DocumentValue;
  /** The update or replacement, the documents to insert, the pipeline, the field of `distinct`, or the fields of an index. */
  readonly operand?: DocumentValue;
  /** Of `bulkWrite`; `insertMany` stands for `insertOne` there. */
  readonly operations?: readonly Call[];
  readonly options?: Options;
};

export type Options = Readonly<Record<string, DocumentValue>>;

export type Answer = {
  /** Absent after an error, except for what a list of writes has done. */
  readonly value?: DocumentValue;
  /** One error, or one for each operation of a list that failed. */
  readonly errors?: readonly Failure[];
  /** What the collection holds after a write, in the order of `_id`, or of insertion if it has that. */
  readonly after?: readonly DocumentValue[];
  /**
   * MongoDB's, where a `find` leaves the order open: all matches before `skip` and `limit`, in groups that the sort does
   * not tell apart.
   */
  readonly ties?: readonly (readonly DocumentValue[])[];
};

export type Failure = {
  /** MongoDB's number. */
  readonly code?: number | undefined;
  readonly message: string;
  /** The place of the operation in its list. */
  readonly index?: number;
};

/** A scenario with MongoDB's answer to each call. */
export type Recording = Scenario & { readonly answers: readonly Answer[] };

/** In a pipeline, stands for the name of the scenario's collection. */
export const SELF = "<self>";

/** A pipeline for the collection of this name. */
export function named(value: DocumentValue, name: string): DocumentValue {
  if (Array.isArray(value)) return value.map((each) => named(each, name));
  if (!isDocument(value)) return value === SELF ? name : value;
  return documentOf(entriesOf(value).map(([key, member]) => [key, named(member, name)]));
}

export function isRead({ method, operand }: Call): boolean {
  if (method === "aggregate") {
    const last = (operand as DocumentValue[]).at(-1);
    return !isDocument(last) || (memberOf(last, "$out") ?? memberOf(last, "$merge")) === undefined;
  }
  return method === "find" || method === "countDocuments" || method === "distinct";
}

/** A query with `$text` or by distance takes no hint. The scenarios have those only at the top of a filter or a pipeline. */
export function needsIndex(call: Call): boolean {
  const { filter } = call;
  return (isDocument(filter) && memberOf(filter, "$text") !== undefined) || isByDistance(call);
}

/** Such a query has an order without a sort. The scenarios have no two documents at the same distance. */
export function isByDistance({ method, filter, operand }: Call): boolean {
  const parts =
    method === "aggregate"
      ? (operand as DocumentValue[])
      : entriesIn(filter).map(([, part]) => part);
  return parts.some((part) =>
    entriesIn(part).some(([name]) => /^\$(?:near|nearSphere|geoNear)$/.test(name)),
  );
}

/** Whether the options of a collection fix the order of a scan. */
export function hasOrder({ insertionOrder, capped }: Options): boolean {
  return insertionOrder === true || capped === true;
}

/** A found document as it is compared. MongoDB keeps no order among the fields of a point of a time series. */
export function asCompared(document: DocumentValue, { timeseries }: Options): DocumentValue {
  if (timeseries === undefined) return document;
  return documentOf(entriesIn(document).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** Whether a call writes only the first document that it finds. */
export function isSingleWrite({ method }: Call): boolean {
  return method.includes("One");
}

/** The entry of `bulkWrite` for a call. Both databases spell it alike. */
export function bulkEntry({ method, filter, operand }: Call, options: object): object {
  if (method === "insertMany") return { insertOne: { document: operand } };
  const change = method === "replaceOne" ? { replacement: operand } : { update: operand };
  return { [method]: { filter, ...(operand !== undefined && change), ...options } };
}

/** The members that are compared of the result of a write. */
export function countsOf(result: object): Record<string, number> {
  const counts = Object.entries(result).filter(([name]) => name.endsWith("Count"));
  return Object.fromEntries(counts.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The counts and the id of an update. The width of the id is compared with the documents, not here. */
export function updateResultOf(result: { readonly upsertedId?: unknown }): DocumentValue {
  const id = toPlain(toExact(result.upsertedId ?? null));
  return { ...countsOf(result), upsertedId: typeof id === "bigint" ? Number(id) : id };
}

/** A sort that leaves no order open. */
export function thenById(sort: DocumentValue | undefined, order = 1): DocumentValue {
  return documentOf([...(isDocument(sort) ? entriesOf(sort) : []), ["_id", order]]);
}
