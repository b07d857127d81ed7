/**
 * Turns an edit of a row into an update that keeps every value that the edit did not change.
 *
 * A row cannot simply be written back, because it shows less than is stored: a long, an int and a whole double are all
 * numbers in it. So the update is a pipeline that takes unchanged values from the stored document:
 *
 * - In an object, it sets and removes only the changed fields. What others have written to the rest stays.
 * - An array is replaced, because positions mean nothing once somebody else has changed it. An unchanged part is taken
 *   from its old position if the stored value there still equals it, and otherwise from the row.
 */
import { type Fields, isFields, signatureOf, withInstances } from "./draft-values.ts";
import { STAGE_VALUES, type Path, type Plan, countValues, pipelineOf } from "./edit-plan.ts";

/** How many old elements are compared with an edited one, which keeps the search linear. */
const CANDIDATES_MAX = 32;
/** A long array is planned in blocks of this many elements. */
const BLOCK_LENGTH = 256;

/** @param changes The new values of top-level fields, with `undefined` for a removed one. */
export function updateOf(original: Fields, changes: Fields): object {
  const names = Object.keys(changes);
  const before = withInstances(
    Object.fromEntries(names.map((name) => [name, fieldOf(original, name)])),
  ) as Fields;
  const after = withInstances(changes) as Fields;
  const changed = changedNames(before, after);
  const isSimple = (name: string): boolean =>
    /^[^.]+$/u.test(name) && !areAlike(fieldOf(before, name), fieldOf(after, name));
  if (!changed.every(isSimple)) return pipelineOf(mergedFields(before, after, []));
  const removed = changed.filter((name) => fieldOf(after, name) === undefined);
  const set = changed.filter((name) => fieldOf(after, name) !== undefined);
  return {
    $set: Object.fromEntries(set.map((name) => [name, after[name]])),
    $unset: Object.fromEntries(removed.map((name) => [name, true])),
  };
}

function mergedFields(
  before: Fields,
  after: Fields,
  path: Path,
): Plan & { readonly type: "merged" } {
  const changed = changedNames(before, after);
  const names = changed.filter((name) => fieldOf(after, name) !== undefined);
  const removed = changed.filter((name) => fieldOf(after, name) === undefined);
  const parts = names.map((name) => {
    const old = fieldOf(before, name);
    const value = after[name];
    return isFields(old) && isFields(value)
      ? mergedFields(old, value, [...path, name])
      : rebuilt(old, value, [...path, name]);
  });
  return { type: "merged", path, names, parts, removed };
}

/** The value `after`, whose unchanged numbers and patterns keep the types that they have at `path`. */
function rebuilt(before: unknown, after: unknown, path: Path): Plan {
  const whole = countValues(after) > STAGE_VALUES ? undefined : wholeValue(before, after, path);
  if (whole !== undefined) return whole;
  if (Array.isArray(after)) return rebuiltArray(Array.isArray(before) ? before : [], after, path);
  const fields = Object.entries(after as Fields);
  const parts = fields.map(([name, value]) =>
    rebuilt(isFields(before) ? fieldOf(before, name) : undefined, value, [...path, name]),
  );
  return { type: "object", names: fields.map(([name]) => name), parts };
}

/** A long run of new elements, or of unchanged neighbours, is one part. A small edit of a long array so takes few steps. */
function rebuiltArray(before: readonly unknown[], after: readonly unknown[], path: Path): Plan {
  const origins = originsOf(before, after);
  const elementAt = (at: number): Plan => {
    const origin = origins[at];
    return origin === undefined
      ? rebuilt(undefined, after[at], path)
      : rebuilt(before[origin], after[at], [...path, origin]);
  };
  const blockAt = (at: number): Plan | undefined => {
    const row = after.slice(at, at + BLOCK_LENGTH);
    const from = origins[at];
    const isRun = row.every(
      (_, offset) => origins[at + offset] === (from === undefined ? from : from + offset),
    );
    if (!isRun || countValues(row) > STAGE_VALUES) return undefined;
    if (from === undefined) return { type: "literal", row };
    return wholeValue(before.slice(from, from + row.length), row, [
      ...path,
      { from, count: row.length },
    ]);
  };
  const parts: Plan[] = [];
  for (let at = 0; at < after.length; at += BLOCK_LENGTH) {
    const length = Math.min(BLOCK_LENGTH, after.length - at);
    const block = length === BLOCK_LENGTH ? blockAt(at) : undefined;
    parts.push(
      block ?? {
        type: "array",
        parts: Array.from({ length }, (_, offset) => elementAt(at + offset)),
      },
    );
  }
  return parts.length === 1 ? parts[0]! : { type: "joined", parts };
}

/** The plan for a value that need not be taken apart. */
function wholeValue(before: unknown, row: unknown, path: Path): Plan | undefined {
  if (!hasAmbiguousValue(before) || !hasAmbiguousValue(row)) return { type: "literal", row };
  if (signatureOf(before) === signatureOf(row)) {
    if (equalsStored(row)) return { type: "kept", path, row };
    if (row instanceof RegExp)
      return { type: "kept", path, row, forms: [new UnescapedPattern(row)] };
  }
  return areAlike(before, row) ? undefined : { type: "literal", row };
}

/** A RegExp escapes each slash of the stored pattern. This undoes that, in the form of the package `bson`. */
class UnescapedPattern {
  readonly _bsontype = "BSONRegExp";
  readonly pattern: string;
  readonly options: string;

  constructor({ source, flags }: RegExp) {
    this.pattern = source.replaceAll("\\/", "/");
    this.options = flags.replaceAll(/[^imsu]/gu, "");
  }
}

/** For each new element, the position of the old one that it comes from: an equal one, or else the most similar. */
function originsOf(before: readonly unknown[], after: readonly unknown[]): (number | undefined)[] {
  const positions = new Map<string, number[]>();
  for (let at = before.length - 1; at >= 0; at--) {
    const signature = signatureOf(before[at]);
    positions
      .set(signature, positions.get(signature) ?? [])
      .get(signature)!
      .push(at);
  }
  const equal = after.map((element) => positions.get(signatureOf(element))?.pop());
  const unused = new Set([...positions.values()].flat().toSorted((left, right) => left - right));
  return equal.map((origin, at) => origin ?? takeSimilar(before, unused, after[at]));
}

function takeSimilar(
  before: readonly unknown[],
  unused: Set<number>,
  element: unknown,
): number | undefined {
  if (!isFields(element) && !Array.isArray(element)) return undefined;
  const parts = new Set(partsOf(element));
  let best: { readonly at: number; readonly score: number } | undefined;
  let count = 0;
  for (const at of unused) {
    if (count++ === CANDIDATES_MAX) break;
    if (!areAlike(before[at], element)) continue;
    const score = partsOf(before[at] as object).filter((part) => parts.has(part)).length;
    if (score > (best?.score ?? -1)) best = { at, score };
  }
  // An element that shares nothing may be a new one, and must not take the origin of a later element.
  if (best !== undefined && best.score > 0) unused.delete(best.at);
  return best?.at;
}

function partsOf(container: object): string[] {
  return (Array.isArray(container) ? container : Object.entries(container)).map(signatureOf);
}

/** Whether both are objects, or both arrays, so that one may be an edit of the other. */
function areAlike(before: unknown, after: unknown): boolean {
  return (isFields(before) && isFields(after)) || (Array.isArray(before) && Array.isArray(after));
}

/** Whether writing the value back may store something else than what it was read from. */
function hasAmbiguousValue(value: unknown): boolean {
  if (Array.isArray(value) || isFields(value)) return Object.values(value).some(hasAmbiguousValue);
  return Number.isInteger(value) || value instanceof RegExp;
}

/** Whether the database finds a row's value equal to the stored one. JavaScript reorders names that look like indexes. */
function equalsStored(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(equalsStored);
  if (!isFields(value)) return !(value instanceof RegExp);
  return Object.entries(value).every(([name, item]) => !/^\d+$/u.test(name) && equalsStored(item));
}

function changedNames(before: Fields, after: Fields): string[] {
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].filter(
    (name) => signatureOf(fieldOf(before, name)) !== signatureOf(fieldOf(after, name)),
  );
}

function fieldOf(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}
