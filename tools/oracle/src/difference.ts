import { type DocumentValue } from "@kvs/codec";
import { type Answer, type Call } from "./scenario.ts";
import { show } from "./show.ts";

/** The answers of both databases to one call. */
export interface Comparison {
  readonly call: Call;
  /** Given to KVS alone. */
  readonly hint?: DocumentValue | undefined;
  /** What the collection held before the call. */
  readonly before: readonly DocumentValue[];
  /** The calls of `createIndex` up to this one. */
  readonly indexes: readonly Call[];
  /** Whether a write goes to a capped collection. */
  readonly isCapped?: boolean;
  readonly theirs: Answer;
  readonly ours: Answer;
}

export type DifferenceKind =
  | "only KVS fails"
  | "only MongoDB fails"
  | "result"
  | "documents"
  | "error code";

/** How a value is written for a comparison. A rule passes one that leaves out what may differ. */
export type Spelling = (value: DocumentValue | undefined) => string;

/** The first thing in which two answers differ. The messages of errors are not compared. */
export function differenceOf(
  { call, ours, theirs }: Comparison,
  spell: Spelling = show,
): DifferenceKind | undefined {
  if ((ours.errors === undefined) !== (theirs.errors === undefined)) {
    return ours.errors === undefined ? "only MongoDB fails" : "only KVS fails";
  }
  const isSameResult =
    theirs.ties === undefined
      ? spell(ours.value) === spell(theirs.value)
      : fitsTies(call, ours.value, theirs, spell);
  if (!isSameResult || failedPlaces(ours) !== failedPlaces(theirs)) return "result";
  if (spell(ours.after) !== spell(theirs.after)) return "documents";
  return hasOtherCode(ours, theirs) ? "error code" : undefined;
}

function failedPlaces({ errors = [] }: Answer): string {
  return errors.map(({ index }) => index).join();
}

function hasOtherCode({ errors: ours = [] }: Answer, { errors: theirs = [] }: Answer): boolean {
  return ours.some(({ code }, at) => code !== undefined && code !== (theirs[at]!.code ?? code));
}

/** Whether each document found is one of the group that MongoDB has at its place, and none is found twice. */
function fitsTies(
  call: Call,
  found: DocumentValue | undefined,
  theirs: Answer,
  spell: Spelling,
): boolean {
  if (!Array.isArray(found) || found.length !== (theirs.value as unknown[]).length) return false;
  const groupAt = theirs.ties!.flatMap((group) => {
    const unused = group.map((document) => spell(document));
    return group.map(() => unused);
  });
  const skip = Number(call.options?.["skip"] ?? 0);
  return found.every((document: DocumentValue, at) => {
    const unused = groupAt[skip + at] ?? [];
    const place = unused.indexOf(spell(document));
    return place !== -1 && unused.splice(place, 1).length === 1;
  });
}
