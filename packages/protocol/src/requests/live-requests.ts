/**
 * The request of a live query. A reader keeps its own copy of the result, and asks again and again for what follows it.
 * The node keeps nothing for a reader. So any node can answer the next request, and rights are checked for each.
 */
import type { QueryFields } from "./query-requests.ts";
import { readQuery, writeQuery } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

/** The longest that a request waits for a difference. It is long, so that idle readers cost a node little. */
export const LIVE_WAIT_MS = 10_000;

export interface LiveRequest extends QueryFields {
  readonly type: "live";
  /** The position of the last answer. Without one, the whole result comes at once. */
  readonly since: LivePosition | undefined;
  /** How long to wait if nothing follows `since`. The node waits for at most `LIVE_WAIT_MS`. */
  readonly waitMs: number;
}

/** Names the result that a reader has. */
export interface LivePosition {
  /** A fresh query at this version has that result. */
  readonly version: number;
  /**
   * Only nodes read it. A version alone would not do, since versions may repeat after a restore or a forced promotion.
   * A node that cannot tell from the token that its steps fit the reader's result sends the whole result.
   */
  readonly token: string;
}

/** Readers change nothing in an answer, so a node may give the same one to all of them. It fits one frame. */
export interface LiveAnswer extends LivePosition {
  /** If true, there is exactly one step, and it begins with an empty list in place of the reader's result. */
  readonly isWhole: boolean;
  /** In the order of their commits. There are none if the wait ended without a difference. */
  readonly steps: readonly LiveStep[];
}

/** What one commit has done to the result. */
export interface LiveStep {
  readonly version: number;
  /** Each applies to the list that the edits before it have left. A document that changes or moves is removed and inserted. */
  readonly edits: readonly LiveEdit[];
}

/** Inserts the document at the index. Without a document, it removes the one that is there. */
export interface LiveEdit {
  readonly index: number;
  readonly document?: LiveDocument | undefined;
}

export interface LiveDocument {
  /** Identifies the document within a result, on every node, even if the projection hides `_id`. A well-formed text. */
  readonly key: string;
  /** The whole document as the projection leaves it, encoded. Readers compare these bytes to see whether it has changed. */
  readonly data: Uint8Array;
}

export interface LiveAnswers {
  readonly live: LiveAnswer;
}

export const LIVE_ROWS: RequestRows<{ live: 96 }> = {
  live: {
    code: 96,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }],
    audit: { values: ({ query }) => ({ query }), isEmpty: ({ steps }) => steps.length === 0 },
    isLong: true,
    fields: 5,
    write(frame, request) {
      writeQuery(frame, request);
      frame.text(request.since?.token ?? "");
      frame.uintIfAny(request.since?.version);
      frame.uint(request.waitMs);
    },
    read(reader) {
      const fields = readQuery(reader);
      const token = reader.text();
      const version = reader.uintIfAny();
      const since = version === undefined ? version : { token, version };
      return { type: "live", ...fields, since, waitMs: reader.uint() };
    },
    answer: {
      type: "value",
      fields: 4,
      write(frame, { token, version, isWhole, steps }) {
        frame.text(token);
        frame.uint(version);
        frame.bool(isWhole);
        frame.array(steps.length * 2);
        for (const step of steps) {
          frame.uint(step.version);
          frame.array(step.edits.length * 3);
          for (const { index, document } of step.edits) {
            frame.uint(index);
            frame.text(document?.key ?? "");
            frame.bytesIfAny(document?.data);
          }
        }
      },
      read: (reader) => ({
        token: reader.text(),
        version: reader.uint(),
        isWhole: reader.bool(),
        steps: Array.from({ length: reader.array() / 2 }, () => ({
          version: reader.uint(),
          edits: Array.from({ length: reader.array() / 3 }, () => {
            const index = reader.uint();
            const key = reader.text();
            const data = reader.bytesIfAny();
            return { index, document: data && { key, data } };
          }),
        })),
      }),
    },
  },
};
