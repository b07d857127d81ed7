import { type AnyDocument, entriesOf } from "@kvs/codec/internal";
import type { SlowQuery } from "@kvs/protocol";
import { printLine } from "../../values/print-value.ts";

/** An entry of `GET /slowQueries`, with the node that has listed it. */
export interface SlowShape extends SlowQuery {
  readonly node: string;
}

/** Sums up each shape over the nodes, the one with the most time first. Its node, plan and advice are those of its latest query. */
export function mergeShapes(shapes: readonly SlowShape[]): SlowShape[] {
  const merged = new Map<string, SlowShape>();
  for (const each of shapes.toSorted((a, b) => a.lastAtMs - b.lastAtMs)) {
    const before = merged.get(keyOfShape(each));
    merged.set(
      keyOfShape(each),
      before === undefined
        ? each
        : {
            ...each,
            count: each.count + before.count,
            timeMs: each.timeMs + before.timeMs,
            timeMsMax: Math.max(each.timeMsMax, before.timeMsMax),
            keysExamined: each.keysExamined + before.keysExamined,
            documentsExamined: each.documentsExamined + before.documentsExamined,
            documentsReturned: each.documentsReturned + before.documentsReturned,
          },
    );
  }
  return [...merged.values()].toSorted((a, b) => b.timeMs - a.timeMs);
}

export function keyOfShape({ database, collection, shape }: SlowShape): string {
  return JSON.stringify([database, collection, shape]);
}

/** The query of the URL at which the tab Explain runs the example of a slow query. */
export function explainQueryOf(example: AnyDocument): Record<string, string | undefined> {
  const { filter, sort, ...options } = Object.fromEntries(entriesOf(example));
  return {
    tab: "explain",
    filter: printLine(filter!),
    sort: sort === undefined ? undefined : printLine(sort),
    options: Object.keys(options).length === 0 ? undefined : printLine(options),
  };
}
