import { isDeepStrictEqual } from "node:util";
import type { Condition, Resource } from "./resources.ts";

export interface Finding {
  readonly type: string;
  readonly isTrue: boolean;
  readonly reason: string;
  readonly message: string;
}

/** The conditions of a resource. One whose status stays the same keeps its time. */
export function conditionsOf(
  { metadata, status }: Resource<object, { readonly conditions?: readonly Condition[] }>,
  findings: readonly Finding[],
  nowMs: number,
): Condition[] {
  return findings.map(({ type, isTrue, reason, message }) => {
    const word = isTrue ? "True" : "False";
    const before = status?.conditions?.find((each) => each.type === type && each.status === word);
    const lastTransitionTime =
      before?.lastTransitionTime ?? new Date(nowMs).toISOString().replace(/\.\d+/, "");
    return {
      type,
      status: word,
      reason,
      message,
      observedGeneration: metadata.generation ?? 0,
      lastTransitionTime,
    };
  });
}

/** The merge patch that makes these fields of a status so; `undefined` if they are already. */
export function statusChange(before: object | undefined, after: object): object | undefined {
  const known = new Map(Object.entries(before ?? {}));
  const changed = Object.entries(after).filter(
    ([key, value]) => !isDeepStrictEqual(known.get(key), value),
  );
  return changed.length === 0
    ? undefined
    : Object.fromEntries(changed.map(([key, value]) => [key, value ?? null]));
}
