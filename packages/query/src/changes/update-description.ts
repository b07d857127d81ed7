/**
 * MongoDB's `updateDescription`, from the difference of two encoded documents. The log does not know the operators of an
 * update, so this names the paths that the usual ones would: members and elements one by one, and a list that was empty
 * or has become shorter as a whole.
 */
import {
  DOCUMENT_MAX_BYTES,
  MemberWalk,
  type Turns,
  compareBytes,
  encodeDocument,
  isEncodedArray,
  isEncodedObject,
  joinMembers,
} from "@kvs/codec";

/** A value with more differences is told whole. */
const PATHS_MAX = 1000;

/** A path with its new value, or without one if it was removed. */
type Difference = readonly [path: string, value?: Uint8Array | undefined];

export async function describeUpdate(
  before: Uint8Array,
  after: Uint8Array,
  turns: Turns,
): Promise<Uint8Array> {
  const found = await differences(before, after, turns, Infinity);
  const removed = found.filter(([, value]) => value === undefined).map(([path]) => path);
  const updated = new Set(found.filter(([, value]) => value).map(([path]) => path));
  return joinMembers([
    ["updatedFields", joinMembers(found)],
    ["removedFields", encodeDocument(removed.filter((path) => !updated.has(path)))],
    ["truncatedArrays", encodeDocument([])],
  ]);
}

/** Members keep their order and new ones come last. One that has moved is found as removed, and as new. */
async function differences(
  before: Uint8Array,
  after: Uint8Array,
  turns: Turns,
  pathsMax: number,
): Promise<Difference[]> {
  const [old, now] = [membersOf(before, turns), membersOf(after, turns)];
  const found: Difference[] = [];
  let [was, is] = [await old(), await now()];
  while ((was ?? is) !== undefined && found.length <= pathsMax) {
    await turns.wait();
    if (was === undefined) found.push(is!);
    else if (was[0] !== is?.[0]) {
      found.push([was[0]]);
      was = await old();
      continue;
    } else if (compareBytes(was[1], is[1]) !== 0)
      found.push(...(await within(...was, is[1], turns)));
    [was, is] = [await old(), await now()];
  }
  return found;
}

/** Each call gives the name and the value of the next member or element. */
function membersOf(
  bytes: Uint8Array,
  turns: Turns,
): () => Promise<[string, Uint8Array] | undefined> {
  const walk = new MemberWalk(bytes);
  let at = 0;
  return async () => {
    if (!(await walk.findInTurns(turns))) return undefined;
    return [isEncodedArray(bytes) ? String(at++) : walk.name(), bytes.subarray(walk.from, walk.to)];
  };
}

async function within(
  name: string,
  was: Uint8Array,
  is: Uint8Array,
  turns: Turns,
): Promise<Difference[]> {
  const whole: Difference[] = [[name, is]];
  const count = isEncodedArray(was) && isEncodedArray(is) ? new MemberWalk(was).count : 0;
  const isLonger = count > 0 && count <= new MemberWalk(is).count;
  if (!isLonger && !(isEncodedObject(was) && isEncodedObject(is))) return whole;
  const found = await differences(was, is, turns, PATHS_MAX);
  const removals = found.filter(([, value]) => value === undefined).length;
  const isRewritten = removals > 0 && removals < found.length;
  const isLong = found.length > PATHS_MAX || found.length * name.length > DOCUMENT_MAX_BYTES;
  return isRewritten || isLong ? whole : found.map(([path, value]) => [`${name}.${path}`, value]);
}
