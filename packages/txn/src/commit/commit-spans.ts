import type { Span } from "@kvs/env";
import type { Commit } from "../store/commit-log.ts";

/**
 * Adds the span `kvs.commit`, which lasts from the proposal to the response. With a local log, its
 * child `kvs.sync` begins once the batch is applied. A replicated log adds its own spans.
 *
 * @param request The span of the request that commits, or `undefined` if it is not traced.
 */
export function withSpans(commit: Commit, request: Span | undefined): Commit {
  const span = request?.child("kvs.commit", { "kvs.commit.bytes": commit.batch.length });
  return span === undefined ? commit : tracedCommit(commit, span);
}

function tracedCommit(commit: Commit, span: Span): Commit {
  const { listener } = commit;
  let sync: Span | undefined;
  const end = (error?: unknown): void => {
    sync?.end(error);
    span.end(error);
  };
  return {
    ...commit,
    span,
    listener: {
      onApplied(version) {
        sync ??= span.child("kvs.sync");
        listener.onApplied(version);
      },
      onProposed: (version) => listener.onProposed(version),
      onCommitted(version) {
        const isAnswered = listener.onCommitted(version);
        if (isAnswered) end();
        return isAnswered;
      },
      onPublished(version) {
        end();
        listener.onPublished(version);
      },
      onFailed(error) {
        end(error);
        listener.onFailed(error);
      },
    },
  };
}
