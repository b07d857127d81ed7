/**
 * A row says all that the layers between a caller and the data need to know of one request: its form on the wire, what
 * it reads and writes, the right that it needs, and what the audit log records. This is the row of `collection.get`:
 *
 *     fetch: {
 *       code: 21,
 *       access: "read",
 *       scope: "data",
 *       targets: [{ scope: "collection" }],
 *       audit: { keys: ({ id }) => ({ id }) },
 *       fields: 2,
 *       write: writePlace,
 *       read: (reader) => ({ type: "fetch", collection: reader.text(), id: readId(reader) }),
 *       answer: DOCUMENT,
 *     }
 */
import type { Batches } from "../executors/executor.ts";
import type { AnswerFormat, ItemFormat } from "./answer-formats.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { ReadSteps } from "./request-fields.ts";
import type { Answers, RequestOf, RequestType } from "./requests.ts";
import type { TargetRow } from "./targets.ts";
import type { Access } from "../security/accounts.ts";

/** The rows of one subject. `Codes` repeats the code of each, so that its type in `RequestCode` is that very number. */
export type RequestRows<Codes> = {
  readonly [T in keyof Codes & RequestType]: RequestRow<T> & { readonly code: Codes[T] };
};

export interface RequestRow<T extends RequestType = RequestType> {
  /** Its number on the wire, from the ranges in request-kind.ts. A number never changes its meaning. */
  readonly code: number;
  /** Its name in metrics and messages. Default: its type with hyphens, such as `create-index`. */
  readonly name?: string;
  /** Whether it changes data. A client then repeats it only under its number, or if it is known to have had no effect. */
  readonly isWrite?: true;
  /** The access that its own operation takes, and the category of its audit record. */
  readonly access: Access;
  /**
   * The executor that answers it. `data`: a database or a transaction; any node, if it only reads. `database`: a
   * database alone. `transaction`: a transaction, whose number comes before the other fields. `cluster`: the node, for
   * all databases.
   */
  readonly scope: "data" | "database" | "transaction" | "cluster";
  /** What it reads and writes. Rights are checked in this order, and a refusal names the first that is missing. */
  readonly targets: readonly [TargetRow<RequestOf<T>>, ...TargetRow<RequestOf<T>>[]];
  /** Whether the accounts of a tenant may ask it. Absent: they may not, so that a new request shows them nothing of others. */
  readonly forTenants?: TenantUse | ((request: RequestOf<T>) => TenantUse | undefined);
  /**
   * Present if its work obeys the rules of documents. Any other request is refused under rules, so that a new one cannot leak.
   *
   * @returns The name of a part of this request that is refused, if it has one.
   */
  readonly underRules?: (request: RequestOf<T>) => string | undefined;
  /** Without it, a record has only the type, the collection and the outcome. */
  readonly audit?: AuditRow<RequestOf<T>, Answers[T]>;
  /** Every write of data has it, and a test demands that. */
  readonly onRepeat?: RepeatRow<Answers[T]>;
  /** Whether its transaction is over afterwards, even if the request fails or is refused. */
  readonly endsTransaction?: true;
  /** Whether it is about the files of the node that is asked, so that the node answers it even if it is behind. */
  readonly isOfNode?: true;
  /** Whether it takes no locks of keys and is no read, and so has to wait for puts that are answered but not applied. */
  readonly seesAllKeys?: true;
  /** Whether it reads one value. A server that has no room for the answer drops it, and reads again later. */
  readonly isOneValue?: true;
  /** Whether it may take long before it has an effect: it is canceled once its answer is no longer awaited. */
  readonly isLong?: boolean;
  /** How many fields `write` writes. */
  readonly fields: number;
  /** @throws {KvsError} for what cannot be encoded; then nothing of the request is sent. */
  write(this: void, frame: FrameWriter, request: RequestOf<T>): void;
  /** The request that was sent. Its keys, values and documents are views of the frame. */
  read(this: void, reader: FrameReader): RequestOf<T>;
  /** As `read`, for a request with a list that may be long. It pauses where a server can serve other connections. */
  readInSteps?(this: void, reader: FrameReader): ReadSteps<RequestOf<T>>;
  /** The first step of a cursor has `itemsMax` behind the fields above, so fields that older programs lack must follow that. */
  readonly afterItemsMax?: {
    readonly fields: number;
    write(this: void, frame: FrameWriter, request: RequestOf<T>): void;
    /** The request with these fields. */
    read(this: void, reader: FrameReader, request: RequestOf<T>): RequestOf<T>;
  };
  readonly answer: AnswerFormats[T];
}

/** `underRules` of a request that obeys in all its forms. */
export function obeys(): undefined {
  return undefined;
}

/** `belowQuota` is for requests that may add data: they are refused while the tenant is at its quota of storage. */
export type TenantUse = "always" | "belowQuota";

/** Of a list of writes. The request decides, and not its batch: a delete also writes rows. */
export function unlessAllDelete(operations: readonly { readonly type: string }[]): TenantUse {
  const addsNothing = operations.every(({ type }) => type === "delete" || type === "check");
  return addsNothing ? "always" : "belowQuota";
}

type AnswerFormats = {
  readonly [T in RequestType]: [Answers[T]] extends [Batches<infer I>]
    ? ItemFormat<I>
    : AnswerFormat<Answers[T]>;
};

/** Members of an audit record, in their order. One that is `undefined` is left out. */
export type AuditMembers = Readonly<Record<string, string | number | boolean | object | undefined>>;

/**
 * What the audit log records of a request and its answer. It records only what is named here, so a token or a verifier
 * in a request stays out. The log decodes what is `Encoded`, and cuts what is long.
 */
export interface AuditRow<R, A> {
  /**
   * When there is a record. By default, that is when a rule asks for one of the targets. `ifDenied` is for requests that
   * show no data and that clients repeat by themselves. `withTransaction`: if the transaction has other records.
   */
  readonly recorded?: "ifDenied" | "withTransaction";
  /** Whether an answer is not worth a record. */
  isEmpty?(this: void, answer: A): boolean;
  /** Facts of the request that are no data of users. */
  facts?(this: void, request: R): AuditMembers;
  /** The room for a fact that is a list or an object. Default: the room for users' data. */
  readonly factCharactersMax?: number;
  /** Facts of the answer that are no data of users. */
  result?(this: void, answer: A): AuditMembers;
  /** The keys and ids of the request, for the audit data `keys`. */
  keys?(this: void, request: R): object | undefined;
  /** Its keys, values, documents and queries, for the audit data `values`. Default: `keys`. */
  values?(this: void, request: R): object | undefined;
  /** The ids of new documents, which only the answer knows. Both `keys` and `values` record them. */
  newIds?(this: void, answer: A): Iterable<unknown> | undefined;
}

/** How a cluster answers a write that a client repeats, and whose first copy took effect. */
export interface RepeatRow<A> {
  /** Whether an answer proves that something was committed. */
  isProof(this: void, answer: A): boolean;
  /**
   * `version`: the version of the commit. `givenIds`: the ids of the request's documents. `stored`: what the database
   * answers under `RequestScope.executedAt`. Otherwise the answer is always the same.
   */
  readonly answer: "version" | "givenIds" | "stored" | { readonly always: A };
}

/** For writes that answer whether they have changed something. */
export const REPEAT_AS_CHANGED: RepeatRow<boolean> = {
  isProof: (hasChanged) => hasChanged,
  answer: { always: true },
};

/** The audit result of such a write. */
export function unlessChanged(hasChanged: boolean): AuditMembers {
  return { changed: hasChanged ? undefined : false };
}

/** A list for an audit record. It may have 100,000 items, of which few fit. */
export function* lazily<T>(items: readonly T[], map: (item: T) => unknown): Generator {
  for (const item of items) yield map(item);
}
