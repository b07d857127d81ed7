/** Requests for stored values, whose types and order of fields must survive. */
import {
  type AnyDocument,
  type DocumentValue,
  fromJson,
  toEscapedJson,
  toHex,
} from "@kvs/codec/internal";
import { type Api, type CallOptions, type Page, path } from "./api.ts";

export interface CollectionName {
  readonly database: string;
  readonly collection: string;
}

export function collectionPath({ database, collection }: CollectionName): string {
  return path`/databases/${database}/collections/${collection}`;
}

/** The body of a request that holds values. Members that are `undefined` are left out. */
export function exactBody(value: unknown): string {
  return toEscapedJson(value, "canonical");
}

/** The options of a call whose answer holds stored values. A number of the API beyond 32 bits arrives as a `bigint`. */
export function exactAnswer<T = DocumentValue>(): CallOptions<T> {
  return {
    query: { format: "canonical" },
    read: (text) => fromJson(text, undefined, "escaped") as T,
  };
}

/** `crypto.randomUUID` is missing on a page that another machine serves over plain HTTP. */
export function randomName(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(12)));
}

/**
 * Runs a query that also stops on the server when the signal is set. The server does not notice that a browser has hung up, so the
 * query carries a comment, by which it is found among the caller's operations and killed. One that is not found there, because its
 * text is too long for that list, ends at the server's time limit.
 */
export async function stoppable<T>(
  api: Api,
  signal: AbortSignal,
  run: (comment: string) => Promise<T>,
): Promise<T> {
  const comment = `console ${randomName()}`;
  // A query that is nearly done, or has not arrived yet, is looked for a moment later.
  const stop = (): void => void setTimeout(() => kill(api, comment).catch(() => undefined), 200);
  signal.addEventListener("abort", stop);
  try {
    return await run(comment);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

async function kill(api: Api, comment: string): Promise<void> {
  const { node, operations } = await api.get<{
    node: string;
    operations: { id: number; query?: string }[];
  }>("/operations");
  const own = operations.find(({ query }) => query?.includes(comment));
  if (own !== undefined) await api.delete(path`/operations/${own.id}`, { query: { node } });
}

/** The first documents that a query finds. It leaves no cursor open. */
export interface Found {
  readonly documents: readonly AnyDocument[];
  /** Whether the server has ended the page early, because the documents are long or hard to find. */
  readonly hasMore: boolean;
}

/** Which state of the data a query reads. Default: the present, with the caller's own rights. */
export interface Viewpoint {
  /** The claims of a user, in JSON. The query finds only what the rules let that user read. */
  readonly as?: string | undefined;
  /** A time or a version in the past. */
  readonly at?: string | undefined;
  readonly transaction?: string | undefined;
}

/** @param query The body of `find`, and the viewpoint. */
export function findPage(
  api: Api,
  name: CollectionName,
  { as, at, transaction, ...query }: Viewpoint & { readonly limit: number },
  signal: AbortSignal,
): Promise<Found> {
  return stoppable(api, signal, async (comment) => {
    // With room for one more, the server sees the end, and keeps no cursor.
    const body = exactBody({ ...query, comment, pageSize: query.limit + 1 });
    const exact = exactAnswer<Page<AnyDocument>>();
    const options = { ...exact, query: { ...exact.query, as, at, transaction }, body, signal };
    for await (const { items, cursor } of api.pages(
      "POST",
      `${collectionPath(name)}/find`,
      options,
    ))
      if (items.length > 0) return { documents: items, hasMore: cursor !== null };
    return { documents: [], hasMore: false };
  });
}

export function countMatches(
  api: Api,
  name: CollectionName,
  { filter, ...query }: Viewpoint & { readonly filter: object | undefined },
  signal: AbortSignal,
): Promise<number> {
  return stoppable(api, signal, async (comment) => {
    const options = { query, body: exactBody({ filter, comment }), signal };
    return (await api.post<{ count: number }>(`${collectionPath(name)}/count`, options)).count;
  });
}
