/**
 * Judges the digests of one step of rows.
 *
 *   parts ──one differs──▶ smaller parts ──▶ … ──▶ a vote on one row ──▶ the same vote again ──▶ parts
 *
 * 1. Each step has its own snapshot, and moves on only over parts in which all compared copies are equal. So no node keeps
 *    a snapshot between steps, and a new leader can go on at any of them.
 * 2. A copy differs once it has lost two votes in a row, which are at two versions.
 * 3. A vote is won by a majority of the undamaged voters, and by at least two copies.
 * 4. Writes may remove a difference before it is named. The copy then keeps its `doubt`, and does not count as agreeing.
 */
import { type RowDifference } from "@kvs/protocol";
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

export interface CopyDigest {
  readonly copy: RunCopy;
  readonly outcome: Outcome & { readonly type: "rows" };
}

/** The copies that take the next step of rows. A copy that is wrong in one row can still vouch for another. */
export function comparedCopies(pass: Pass): RunCopy[] {
  const sound = soundCopies(pass);
  if (sound.length === 0 || (pass.narrowBytes !== 0 && isMajority(pass, sound))) return sound;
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
  if (
    !isMajority(
      pass,
      digests.map(({ copy }) => copy),
    )
  )
    pass.lacksMajority = true;
  advance(pass, digests, firstOdd === -1 ? parts : parts.slice(0, firstOdd));
  if (groups.length === 1) {
    pass.narrowBytes = undefined;
    for (const { copy } of digests) copy.doubt &&= "part";
    return isEnd || parts.length === 0;
  }
  if (partBytes === 0) vote(pass, groups);
  else {
    for (const { copy } of groups.slice(1).flat()) copy.doubt = "part";
    // With parts of one byte each row is a part, so the next row is the one that differs.
    pass.narrowBytes = partBytes === 1 ? 0 : Math.ceil(partBytes / NARROWING);
  }
  return false;
}

function vote(pass: Pass, groups: readonly (readonly CopyDigest[])[]): void {
  const all = groups.flat();
  const mayDecide = pass.voteCount < VOTES_MAX + pass.copies.length;
  const winners = groups.find(
    (group) =>
      mayDecide &&
      group.length > 1 &&
      isMajority(
        pass,
        group.map(({ copy }) => copy),
      ),
  );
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
      : "the copies differ, and no majority agrees";
    loser.copy.difference = differenceOf(others[0]!, loser);
  }
  for (const { copy } of all) copy.doubt = undefined;
  pass.voteCount++;
  pass.narrowBytes = undefined;
  if (winners === undefined) pass.lacksMajority = true;
  else if (rowOf(winners[0]!) !== undefined) advance(pass, winners, winners[0]!.outcome.parts);
  else pass.after = rowOf(losers[0]!);
}

function advance(pass: Pass, digests: readonly CopyDigest[], parts: readonly Part[]): void {
  for (const { last, bytes, rowCount } of parts) {
    pass.after = last;
    pass.doneBytes += bytes;
    for (const { copy } of digests) copy.rowsRead += rowCount;
  }
}

/** The copies with equal digests, the largest group first. */
function groupsOf(digests: readonly CopyDigest[]): CopyDigest[][] {
  const groups = new Map<string, CopyDigest[]>();
  for (const digest of digests) {
    const hashes = digest.outcome.parts.map(({ hash }) => hash).join();
    groups.set(hashes, [...(groups.get(hashes) ?? []), digest]);
  }
  return [...groups.values()].toSorted((a, b) => b.length - a.length);
}

function isMajority({ copies }: Pass, some: readonly RunCopy[]): boolean {
  return (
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
