/** What `import … from "kvsdb/react"` gives. It has only types of the database, so it serves every kind of handle. */
import type { KvsError } from "@kvs/env";
import type { LiveOptions, LiveResult } from "@kvs/protocol";
import { useEffect, useMemo, useState } from "react";

export interface LiveQueryState<T> {
  /** `undefined` until the first result is there. A document that has not changed stays the same object. */
  readonly documents: readonly T[] | undefined;
  readonly version: number | undefined;
  /**
   * Why the query has ended, or why it has no first result yet: while no server answers, the hook tries again. `documents`
   * is then `undefined`.
   */
  readonly error: Error | undefined;
}

/** What `collection.find` returns. */
interface LiveCursor<T> {
  live(options: LiveOptions): AsyncIterable<LiveResult<T>>;
}

type Find<T> = () => LiveCursor<T> | undefined;

const LOADING: LiveQueryState<never> = {
  documents: undefined,
  version: undefined,
  error: undefined,
};
const RETRY_MS = 1000;

/**
 * Renders a component again whenever the result of a query changes. On a server's render, the query does not run.
 *
 * @example
 * ```tsx
 * const { documents, error } = useLiveQuery(() => tasks.find({ filter: { owner }, sort: { due: 1 } }), [owner]);
 * ```
 * @param find Makes the query, or returns `undefined` to run none yet.
 * @param dependencies The props and state that `find` uses, as in `useEffect`. If one changes, the query begins anew.
 */
export function useLiveQuery<T>(
  find: Find<T>,
  dependencies: readonly unknown[],
): LiveQueryState<T> {
  if (typeof find !== "function" || !Array.isArray(dependencies)) {
    throw new TypeError(
      "useLiveQuery takes a function and its dependencies: useLiveQuery(() => tasks.find({ filter: { owner } }), [owner])",
    );
  }
  const query = useMemo(() => ({ find }), dependencies);
  const [shown, show] = useState<{ query: object; state: LiveQueryState<T> }>({
    query,
    state: LOADING,
  });
  useEffect(() => {
    const ending = new AbortController();
    void follow(query.find, ending.signal, (state) => show({ query, state }));
    return () => ending.abort();
  }, [query]);
  // The render with new dependencies comes before their effect, and must not show the documents of the former query.
  return shown.query === query ? shown.state : LOADING;
}

async function follow<T>(
  find: Find<T>,
  signal: AbortSignal,
  show: (state: LiveQueryState<T>) => void,
): Promise<void> {
  while (!signal.aborted) {
    try {
      for await (const { documents, version } of find()?.live({ signal }) ?? []) {
        show({ documents, version, error: undefined });
      }
      return;
    } catch (error) {
      show({ ...LOADING, error: error as Error });
      const { retryable, code } = error as Partial<KvsError>;
      if (retryable !== true && code !== "DEADLINE_EXCEEDED") return;
      await new Promise((resolve) => void setTimeout(resolve, RETRY_MS));
    }
  }
}
