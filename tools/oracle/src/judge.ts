import { type DocumentValue } from "@kvs/codec";
import { type Database } from "@kvs/protocol";
import { type Comparison, type DifferenceKind, differenceOf } from "./difference.ts";
import { KNOWN_DIFFERENCES } from "./known-differences.ts";
import { KvsSide } from "./kvs-side.ts";
import { type Call, type Recording, isRead } from "./scenario.ts";
import { show } from "./show.ts";

/** What the calls of one recording came to. */
export interface Verdict {
  /** A read counts once for each hint. */
  readonly comparisons: number;
  /** The name of the rule for each known difference. */
  readonly explained: readonly string[];
  readonly differences: readonly Difference[];
}

/** A difference that no rule explains. */
export interface Difference extends Comparison {
  readonly kind: DifferenceKind;
  /** The place of the call in its scenario. */
  readonly at: number;
}

/**
 * Makes the calls of a recording on KVS and compares the answers. After a write that leaves other documents, KVS gets
 * those of MongoDB, so that each call is judged by itself.
 *
 * @param name Of a collection that is absent, and is absent again afterwards.
 */
export async function judge(
  database: Database,
  name: string,
  recording: Recording,
): Promise<Verdict> {
  const side = new KvsSide(database, name);
  const verdict = { comparisons: 0, explained: [] as string[], differences: [] as Difference[] };
  const compare = (comparison: Comparison, at: number): boolean => {
    verdict.comparisons++;
    const kind = differenceOf(comparison);
    if (kind === undefined) return true;
    const rule = KNOWN_DIFFERENCES.find(({ explains }) => explains(comparison, kind));
    if (rule === undefined) verdict.differences.push({ ...comparison, kind, at });
    else verdict.explained.push(rule.name);
    return false;
  };
  let before: readonly DocumentValue[] = recording.documents;
  let indexes: readonly Call[] = [];
  const isCapped = recording.calls.some(({ options }) => options?.["capped"] === true);
  await side.load(before);
  for (const [at, call] of recording.calls.entries()) {
    const theirs = recording.answers[at]!;
    if (call.method === "createIndex") indexes = [...indexes, call];
    if (isRead(call)) {
      for (const hint of side.hintsFor(call)) {
        const ours = await side.read(call, hint);
        compare({ call, hint, before, indexes, theirs, ours }, at);
      }
      continue;
    }
    const ours = await side.write(call);
    const isSame = compare({ call, before, indexes, isCapped, theirs, ours }, at);
    before = theirs.after ?? before;
    if (isSame || (ours.after !== undefined && show(ours.after) === show(before))) continue;
    // Other indexes accept other writes, and KVS cannot follow with documents that its indexes refuse.
    const canFollow =
      ours.after === undefined
        ? recording.calls.slice(at).every((each) => isRead(each) || each.method === "createIndex")
        : await side.load(before).then(
            () => true,
            () => false,
          );
    if (!canFollow) break;
  }
  await database.collection(name).drop();
  return verdict;
}
