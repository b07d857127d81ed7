/** Compares the results before and after a step once, in a form that many readers apply to their own documents. */
import { compareBytes } from "@kvs/codec";
import type { LiveDocument, LiveStep } from "../../requests/live-requests.ts";
import { type LiveEntry, changesBetween } from "./live-changes.ts";
import type { LiveChange, LiveResult } from "./live-query.ts";

/** What a step does to a result. A document is named by its index in the last result, followed by those that are `added`. */
export interface Difference {
  readonly step: LiveStep;
  /** The new result. */
  readonly stored: readonly LiveDocument[];
  readonly added: readonly Uint8Array[];
  readonly after: readonly LiveEntry<number>[];
  readonly changes: readonly LiveChange<number>[];
}

/** @param isWhole As in the answer that has the step. */
export function differenceOf(
  last: readonly LiveDocument[],
  step: LiveStep,
  isWhole: boolean,
): Difference {
  const edited = isWhole ? [] : [...last];
  for (const { index, document } of step.edits) {
    if (document === undefined) edited.splice(index, 1);
    else edited.splice(index, 0, document);
  }
  const before = last.map(({ key }, document) => ({ key, document }));
  const known = new Map(before.map((entry) => [entry.key, entry]));
  const all = [...last];
  const after = edited.map((each) => {
    const { key, data } = each;
    const entry = known.get(key);
    const old = entry && last[entry.document];
    if (old && (old === each || compareBytes(old.data, data) === 0)) return entry;
    // The bytes are copied, because a view would keep their whole frame in memory.
    return { key, document: all.push({ key, data: data.slice() }) - 1 };
  });
  const stored = after.map(({ document }) => all[document]!);
  const added = all.slice(last.length).map(({ data }) => data);
  return { step, stored, added, after, changes: changesBetween(before, after) };
}

/** @param all The documents of the last result, and then those that are added. */
export function resultOf<T>(
  all: readonly T[],
  { step, after, changes }: Difference,
): LiveResult<T> {
  return {
    documents: after.map(({ document }) => all[document]!),
    changes: changes.map((change) => {
      const document = all[change.document]!;
      if (change.type !== "changed") return { ...change, document };
      return { ...change, document, previous: all[change.previous]! };
    }),
    version: step.version,
  };
}
