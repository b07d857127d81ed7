/**
 * Judges the digests of one step of rows.
 *
 *   parts ──one differs──▶ smaller parts ──▶ … ──▶ a vote on one row ──▶ the same vote again ──▶ parts
 *
 * 1. Each step has its own snapshot, and moves on only over parts in which all compared copies are equal. So no node keeps
 *    a snapshot between steps, and a new leader can go on at any of them.
 * 2. A copy differs once it has lost two votes in a row, which are at two versions.
 * 3. A vote is won by a majority of the undamaged voters, and by at least two copies. Quarantined voters alone are no majority.
 *    A fresh copy adds nothing to either count (fresh-copies.ts).
 * 4. Writes may remove a difference before it is named. The copy then keeps its `doubt`, and does not count as agreeing.
 * 5. Anybody with the role `backup` can report as a standby, so positions come from a node of the cluster if one takes part.
 */
import { type RowDifference } from "@kvs/protocol";
import { KEY_BYTES_MAX } from "@kvs/txn/internal";
import { confirmCopies, countIndependent, isFreshCopy } from "./fresh-copies.ts";
import {
  type Outcome,
  type Part,
  type Pass,
  type Position,
  type RunCopy,
} from "./verify-messages.ts";

/** Each step of narrowing divides the parts by this. Its parts together then cover the differing part at least twice. */
const NARROWING = 32;
/** Copies that are known to differ are asked again while the others are no majority. Each of their wrong rows costs a vote. */
const VOTES_MAX = 32;
/** Naming a row takes up to seven steps, but fast inserts just before that row can undo one narrowing after another. */
const ODD_STEPS_MAX = 64;

/** The reason of a fresh copy whose group would otherwise have won the vote. */
export const FRESH_COPY_REASON =
  "its data were copied from another node and have not been verified since, so it cannot confirm that node's rows";

export interface CopyDigest {
  readonly copy: RunCopy;
  readonly outcome: Outcome & { readonly type: "rows" };
}

/** The copies that take the next step of rows. A copy that is wrong in one row can still vouch for another. */
export function comparedCopies(pass: Pass): RunCopy[] {
  const sound = soundCopies(pass);
  if (sound.length === 0 || (pass.narrowBytes !== 0 && isIndependentMajority(pass, sound)))
    return sound;
  return [
    ...sound,
    ...pass.copies.filter(({ state, isAbsent }) => state === "differs" && !isAbsent),
  ];
}

/** The copies that have agreed in every step so far. */
export function soundCopies({ copies }: Pass): RunCopy[] {
  return copies.filter(({ state }) => state === undefined);
}

export function votersAmong(copies: readonly RunCopy[]): RunCopy[] {
  return copies.filter(({ kind }) => kind === "voter");
}

/** @returns Whether all rows are compared. */
export function compareRows(
  pass: Pass,
  digests: readonly CopyDigest[],
  partBytes: number,
): boolean {
  const groups = groupsOf(digests);
  const { parts, isEnd } = groups[0]![0]!.outcome;
  const firstOdd = parts.findIndex(({ hash }, at) =>
    digests.some(({ outcome }) => outcome.parts[at]?.hash !== hash),
  );
  const equalCount = firstOdd === -1 ? parts.length : firstOdd;
  if (!isMajority(pass, copiesOf(digests))) pass.lacksMajority = true;
  advance(pass, digests, parts.slice(0, equalCount));
  if (groups.length === 1) {
    pass.narrowBytes = undefined;
    for (const { copy } of digests) copy.doubt &&= "part";
    return isEnd || parts.length === 0;
  }
  const odd = castDoubt(pass, groups);
  const oddParts = digests.flatMap(({ outcome }) => outcome.parts[equalCount] ?? []);
  pass.oddStepCount = (pass.oddStepCount ?? 0) + 1;
  if (pass.oddStepCount > ODD_STEPS_MAX) giveUp(pass, odd);
  else if (partBytes === 0) vote(pass, groups);
  else if (partBytes === 1 || oddParts.every(({ rowCount }) => rowCount === 1))
    aimVote(pass, oddParts);
  else pass.narrowBytes = Math.ceil(partBytes / NARROWING);
  return false;
}

/** Confirms the copies that have agreed in all rows, unless a copy that was left out could still be right against them. */
export function confirmSoundCopies(pass: Pass): void {
  const sound = soundCopies(pass);
  if (sound.length === pass.copies.length || canWinVote(pass, sound)) confirmCopies(pass, sound);
}

/** @returns The copies that depart from the majority, or all if there is none. */
function castDoubt(pass: Pass, groups: readonly (readonly CopyDigest[])[]): RunCopy[] {
  const hasMajority = isIndependentMajority(pass, copiesOf(groups[0]!));
  const odd = copiesOf(groups.slice(hasMajority ? 1 : 0).flat());
  for (const copy of odd) {
    copy.doubt ??= "part";
    if (hasMajority) copy.isOutvoted = true;
  }
  return odd;
}

/**
 * Moves the position close up to the first of these single rows. No copy had a row in the gap that this skips. Without
 * the move, each vote would meet a row that has been inserted there since.
 */
function aimVote(pass: Pass, rows: readonly Part[]): void {
  const { tree, key } = rows.map(({ last }) => last).reduce((a, b) => (isBefore(b, a) ? b : a));
  const lastByte = Number.parseInt(key.slice(-2), 16);
  const tail = lastByte > 0 ? `${(lastByte - 1).toString(16).padStart(2, "0")}ffffffff` : "";
  const near = { tree, key: (key.slice(0, -2) + tail).slice(0, 2 * KEY_BYTES_MAX) };
  if (key !== "" && (pass.after === undefined || isBefore(pass.after, near))) pass.after = near;
  pass.narrowBytes = 0;
}

/** If the odd copies are already known to differ, the others needed them for a majority, and cannot go on without them. */
function giveUp(pass: Pass, odd: readonly RunCopy[]): void {
  const unjudged = odd.filter(({ state }) => state === undefined);
  for (const copy of unjudged.length > 0 ? unjudged : soundCopies(pass)) {
    copy.state = "not-compared";
    copy.reason = "the copies differ, but concurrent writes made it impossible to identify the row";
  }
  pass.oddStepCount = 0;
  pass.narrowBytes = undefined;
}

function vote(pass: Pass, groups: readonly (readonly CopyDigest[])[]): void {
  const all = groups.flat();
  const mayDecide = pass.voteCount < VOTES_MAX + pass.copies.length;
  const winners = groups.find((group) => mayDecide && canWinVote(pass, copiesOf(group)));
  const losers = all.filter((each) => winners?.includes(each) !== true);
  if (losers.some(({ copy }) => copy.doubt !== "row")) {
    for (const { copy } of losers) copy.doubt = "row";
    return;
  }
  for (const loser of losers.filter(({ copy }) => copy.state === undefined)) {
    const others = winners ?? groups.find((group) => !group.includes(loser))!;
    loser.copy.state = winners ? "differs" : "undecided";
    loser.copy.reason = winners
      ? "its rows differ from those of the majority"
      : undecidedReason(pass, groups, loser.copy);
    loser.copy.difference = differenceOf(others[0]!, loser);
  }
  clearDoubts(all, losers);
  pass.oddStepCount = 0;
  pass.voteCount++;
  pass.narrowBytes = undefined;
  if (winners === undefined) pass.lacksMajority = true;
  else if (rowOf(winners[0]!) !== undefined) advance(pass, winners, winners[0]!.outcome.parts);
  else pass.after = rowOf(losers[0]!);
}

function undecidedReason(
  pass: Pass,
  groups: readonly (readonly CopyDigest[])[],
  copy: RunCopy,
): string {
  const largest = copiesOf(groups[0]!);
  const isDiscounted =
    largest.length > 1 && isMajority(pass, largest) && !canWinVote(pass, largest);
  return isDiscounted && largest.includes(copy) && isFreshCopy(pass, copy)
    ? FRESH_COPY_REASON
    : "the copies differ, and no majority agrees";
}

/** While wrong voters split the majority, right copies come into doubt too. Any other doubt outlasts the vote. */
function clearDoubts(all: readonly CopyDigest[], losers: readonly CopyDigest[]): void {
  const explainsSplit = votersAmong(copiesOf(losers)).length > 0;
  for (const { copy } of all) copy.doubt &&= explainsSplit && !copy.isOutvoted ? undefined : "part";
}

function advance(pass: Pass, digests: readonly CopyDigest[], parts: readonly Part[]): void {
  for (const { last, bytes, rowCount } of parts) {
    pass.after = last;
    pass.doneBytes += bytes;
    for (const { copy } of digests) copy.rowsRead += rowCount;
  }
}

/** The copies with equal digests, the group with the most voters first. Standby nodes are the last copies of a pass, and so of a group. */
function groupsOf(digests: readonly CopyDigest[]): CopyDigest[][] {
  const groups = new Map<string, CopyDigest[]>();
  for (const digest of digests) {
    const hashes = digest.outcome.parts.map(({ hash }) => hash).join();
    groups.set(hashes, [...(groups.get(hashes) ?? []), digest]);
  }
  const voters = (group: CopyDigest[]): number => votersAmong(copiesOf(group)).length;
  const own = (group: CopyDigest[]): number =>
    group.filter(({ copy }) => copy.kind !== "standby").length;
  return [...groups.values()].toSorted(
    (a, b) => voters(b) - voters(a) || own(b) - own(a) || b.length - a.length,
  );
}

function copiesOf(digests: readonly CopyDigest[]): RunCopy[] {
  return digests.map(({ copy }) => copy);
}

/** Rule 3. */
function canWinVote(pass: Pass, group: readonly RunCopy[]): boolean {
  return countIndependent(pass, group) > 1 && isIndependentMajority(pass, group);
}

/** Whether a group still outnumbers the other undamaged voters without its fresh copies. */
function isIndependentMajority(pass: Pass, group: readonly RunCopy[]): boolean {
  const others = votersAmong(pass.copies).filter(
    (copy) => copy.state !== "damaged" && !group.includes(copy),
  );
  return isMajority(pass, group) && countIndependent(pass, votersAmong(group)) > others.length;
}

function isMajority({ copies }: Pass, some: readonly RunCopy[]): boolean {
  return (
    votersAmong(some).some(({ isQuarantined }) => !isQuarantined) &&
    2 * votersAmong(some).length >
      votersAmong(copies).filter(({ state }) => state !== "damaged").length
  );
}

/** The row is described by a copy that has it, because only that copy can name the document of an index entry. */
function differenceOf(right: CopyDigest, odd: CopyDigest): RowDifference {
  const isExtra = isBefore(rowOf(odd), rowOf(right));
  const kind = isExtra ? "extra" : isBefore(rowOf(right), rowOf(odd)) ? "missing" : "altered";
  const { place = { space: "internal", description: "a row" } } = (isExtra ? odd : right).outcome;
  return { ...place, kind };
}

function rowOf({ outcome }: CopyDigest): Position | undefined {
  return outcome.parts[0]?.last;
}

/** `undefined` is the end of the rows. Hexadecimal keys sort as their bytes do. */
function isBefore(one: Position | undefined, other: Position | undefined): boolean {
  if (one === undefined || other === undefined) return one !== undefined;
  return one.tree === other.tree ? one.key < other.key : one.tree < other.tree;
}
