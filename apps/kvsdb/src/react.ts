/** What `import … from "kvsdb/react"` gives. It has only types of the database, so it serves every kind of handle. */
import type { CancelSignal } from "@kvs/env";
import type { JoiningCursor, LiveOptions, LiveResult } from "@kvs/protocol/internal";
import { useEffect, useMemo, useState } from "react";
import { isAway, retryWhileAway } from "./while-away.ts";

/** The result of `useLiveQuery`. */
export interface LiveQueryState<T> {
  /**
   * The matching documents, or `undefined` until the first result arrives. An unchanged document
   * stays the same object.
   */
  readonly documents: readonly T[] | undefined;
  /** The version of the database that `documents` reflects. */
  readonly version: number | undefined;
  /**
   * The error that ended the query, or that is delaying its first result. While no server responds,
   * the hook keeps retrying, and `documents` is `undefined`.
   */
  readonly error: Error | undefined;
}

/** What `collection.find` returns. */
interface LiveCursor<T> {
  live(options: LiveOptions): AsyncIterable<LiveResult<T>>;
}

type HookCursor<T> = LiveCursor<T> & Partial<JoiningCursor<T>>;

type Find<T> = () => LiveCursor<T> | undefined;

const LOADING: LiveQueryState<never> = {
  documents: undefined,
  version: undefined,
  error: undefined,
};

/**
 * Returns the result of a query, and re-renders the component whenever that result changes. The
 * query does not run during server-side rendering. All hooks on one database handle update
 * together, so a render shows either all of a transaction or none of it.
 *
 * @param find Returns the query's cursor, or `undefined` to run no query yet.
 * @param dependencies The props and state that `find` uses, as in `useEffect`. The query restarts
 *   when one of them changes.
 *
 * @example
 * ```tsx
 * const { documents, error } = useLiveQuery(
 *   () => tasks.find({ filter: { owner }, sort: { due: 1 } }),
 *   [owner],
 * );
 * ```
 */
export function useLiveQuery<T>(
  find: Find<T>,
  dependencies: readonly unknown[],
): LiveQueryState<T> {
  if (typeof find !== "function" || !Array.isArray(dependencies)) {
    throw new TypeError(
      "useLiveQuery must be called with a function and its dependencies: " +
        "useLiveQuery(() => tasks.find({ filter: { owner } }), [owner])",
    );
  }
  // A new login starts the query again, as a changed dependency does.
  const [loginCount, setLoginCount] = useState(0);
  const query = useMemo(() => ({ find }), [...dependencies, loginCount]);
  const [shown, show] = useState<{ query: object; state: LiveQueryState<T> }>({
    query,
    state: LOADING,
  });
  useEffect(() => {
    const ending = new AbortController();
    const showState = (state: LiveQueryState<T>): void => show({ query, state });
    const restart = (): void => {
      ending.abort();
      setLoginCount((count) => count + 1);
    };
    let loginEnd: CancelSignal | undefined;
    void retryWhileAway(
      () => {
        const cursor: HookCursor<T> | undefined = query.find();
        loginEnd = cursor?.["~loginEnd"]?.();
        loginEnd?.addEventListener("abort", restart);
        return follow(cursor, ending.signal, showState);
      },
      ending.signal,
      (error) => showState({ ...LOADING, error }),
    );
    return () => {
      ending.abort();
      loginEnd?.removeEventListener("abort", restart);
    };
  }, [query]);
  // The render with new dependencies comes before their effect, and must not show the documents of the former query.
  return shown.query === query ? shown.state : LOADING;
}

/**
 * The group of the handle sets the states of all its hooks in one pass, which React renders as one. A query that fails there is
 * tried alone: the server may be older than groups, or refuse only the group as a whole.
 */
async function follow<T>(
  cursor: HookCursor<T> | undefined,
  signal: AbortSignal,
  show: (state: LiveQueryState<T>) => void,
): Promise<void> {
  if (cursor?.["~join"] !== undefined) {
    const showEntries = (entries: readonly { readonly document: T }[], version: number): void =>
      show({ documents: entries.map(({ document }) => document), version, error: undefined });
    const error = await new Promise(
      (end) => void cursor["~join"]!({ show: showEntries, end }, signal).catch(end),
    );
    if (error === undefined) return;
    if (isAway(error)) throw error as Error;
  }
  for await (const { documents, version } of cursor?.live({ signal }) ?? [])
    show({ documents, version, error: undefined });
}
