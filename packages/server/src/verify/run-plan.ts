/**
 * The course of a run, as functions of its stored state. They wait for nothing.
 *
 *   verify:   pages ──▶ rows ──▶ indexes ──▶ release
 *   repair:   pages ──▶ rows ──▶ release ──▶ repair ──▶ pages ──▶ rows ──▶ indexes ──▶ release
 *
 * 1. A copy agrees only if it has taken every step that it was given, with one and the same store.
 * 2. A copy that differs is quarantined at once, if the stopped nodes stay a minority of the voters and of all copies.
 * 3. A node is released, or is the source of a repair, only if a majority has vouched for all its rows.
 */
import { assert } from "@kvs/env/internal";
import { PAGE_BYTES } from "@kvs/txn";
import {
  compareRows,
  comparedCopies,
  confirmSoundCopies,
  soundCopies,
  votersAmong,
} from "./compare-rows.ts";
import { confirmCopies } from "./fresh-copies.ts";
import { FORGOTTEN, type OpenStep, STANDBY_FACTOR } from "./open-step.ts";
import { type KnownCopy } from "./verified-node.ts";
import {
  type Failure,
  LISTED_MAX,
  type NodeReport,
  type Outcome,
  PARTS_MAX,
  type Pass,
  type Run,
  type RunCopy,
  type Task,
  isAction,
} from "./verify-messages.ts";

/** How often a run begins again because a copy has joined, has replaced its store, or differed only for a moment. */
const REPEATS_MAX = 2;
/** A throttled step is shorter, because its snapshot keeps old versions for as long as it lasts. */
const THROTTLED_PARTS = 64;
const SOURCES_MAX = 5;
/** The allowance of steps that only standby nodes need, as for a longer page file. They cover at least 16 GiB. */
const STANDBY_STEPS = 1024;
const TOO_LONG: Failure = {
  type: "failed",
  reason: "it has far more data to verify than the primary's nodes; stop it, and verify its folder",
};

export interface Order {
  readonly task: Task;
  readonly copies: readonly RunCopy[];
}

export interface Surroundings {
  /** The copies that the cluster has now. */
  readonly known: readonly KnownCopy[];
  readonly leader: string;
  readonly partBytes: number;
}

/** @param earlier What was last known of the copies. A node that is down may come back quarantined. */
export function newPass(
  known: readonly KnownCopy[],
  earlier: readonly { readonly name: string; readonly isQuarantined?: boolean | undefined }[],
): Pass {
  const copies = known.map(({ id, name, kind }): RunCopy => {
    const isQuarantined = earlier.find((each) => each.name === name)?.isQuarantined || undefined;
    return { id, name, kind, rowsRead: 0, pagesRead: 0, isQuarantined };
  });
  return { copies, phase: "pages", doneBytes: 0, from: 0, voteCount: 0, indexFindings: [] };
}

/** A wrong read replica that is no longer listed may return with its data, so the finding is kept. */
function nextPass(pass: Pass, known: readonly KnownCopy[]): Pass {
  const next = newPass(known, pass.copies);
  const kept = departedCopies(pass, known).filter(
    (copy) => copy.kind === "read-replica" && isWrong(copy),
  );
  for (const copy of kept) copy.isAbsent = true;
  return { ...next, copies: [...kept, ...next.copies], confirmed: pass.confirmed };
}

/**
 * A finding is kept, because its row may be overwritten, or its node may be down, when the next pass gets there. Undecided
 * copies begin in doubt, because that pass may have the voter that settles the question.
 */
function repeatedPass(pass: Pass, known: readonly KnownCopy[]): Pass {
  const next = nextPass(pass, known);
  for (const { isAbsent: _isAbsent, store: _store, ...found } of pass.copies.filter(isWrong)) {
    const copy = next.copies.find(({ id }) => id === found.id);
    if (copy) Object.assign(copy, found.state === "undecided" ? { doubt: "part" } : found);
  }
  return next;
}

export function departedCopies({ copies }: Pass, known: readonly KnownCopy[]): RunCopy[] {
  const ids = new Set(known.map(({ id }) => id));
  return copies.filter(({ id }) => !ids.has(id));
}

export function isWrong({ state }: RunCopy): boolean {
  return state !== undefined && state !== "not-compared";
}

/** Moves the run on to its next step. @returns `undefined` if the run is over. */
export function nextOrder(run: Run, around: Surroundings): Order | undefined {
  const { pass } = run;
  const { known, leader } = around;
  noteLeftOut(run, known);
  const wrong = pass.copies.filter(({ state }) => state === "differs");
  if (wrong.some(({ id }) => id === leader))
    run.wrongLeaders = [...new Set([...run.wrongLeaders, leader])];
  const odd = wrong.find(
    (copy) => !copy.isQuarantined && !copy.isAbsent && mayStop(pass, copy, known),
  );
  if (odd !== undefined) {
    odd.isToldToStop = true;
    return { task: { type: "quarantine" }, copies: [odd] };
  }
  const sound = soundCopies(pass);
  if (pass.phase !== "end" && sound.length > 0) return readingOrder(run, around);
  pass.phase = "end";
  const hasNewcomer = known.some(({ id }) => pass.copies.every((copy) => copy.id !== id));
  if ((pass.isSpoiled || hasNewcomer) && run.repeatCount < REPEATS_MAX) {
    run.repeatCount++;
    run.pass = repeatedPass(pass, known);
    return nextOrder(run, around);
  }
  const repaired = isRepairDue(run) ? run.repair!.id : undefined;
  const cleared = sound.filter(({ id, isQuarantined }) => isQuarantined && id !== repaired);
  if (cleared.length > 0 && !pass.lacksMajority)
    return { task: { type: "release" }, copies: cleared };
  return repaired === undefined ? undefined : repairOrder(run, around);
}

/** Drops the standbys that were removed, and remembers the copies that have left the pass while in doubt. */
function noteLeftOut(run: Run, known: readonly KnownCopy[]): void {
  const { pass } = run;
  const departed = departedCopies(pass, known);
  for (const copy of departed) if (copy.kind === "standby") dropOut(copy, FORGOTTEN);
  for (const { name, state, doubt } of pass.copies)
    if (doubt && state === "not-compared")
      run.doubted = [...new Set([...(run.doubted ?? []), name])];
}

export function isRepairDue({ repair }: Run): boolean {
  return repair !== undefined && !repair.isDone && repair.failure === undefined;
}

function readingOrder({ pass, isHurried }: Run, { leader, partBytes }: Surroundings): Order {
  const { phase, from, after, narrowBytes } = pass;
  const partCount = isHurried ? PARTS_MAX : THROTTLED_PARTS;
  const bytesMax = partCount * partBytes;
  if (phase === "rows") {
    const partsMax = narrowBytes === undefined ? partCount : narrowBytes === 0 ? 1 : PARTS_MAX;
    return {
      task: { type: "rows", after, partBytes: narrowBytes ?? partBytes, partsMax },
      copies: comparedCopies(pass),
    };
  }
  const sound = soundCopies(pass);
  if (phase === "pages")
    return {
      task: { type: "pages", from, count: Math.ceil(bytesMax / PAGE_BYTES) },
      copies: sound,
    };
  const checker = votersAmong(sound).find(({ id }) => id !== leader) ?? sound[0]!;
  return { task: { type: "indexes", from, bytesMax }, copies: [checker] };
}

function repairOrder(
  { id: runId, pass, repair }: Run,
  { known, leader }: Surroundings,
): Order | undefined {
  assert(repair !== undefined, "only a run with a repair orders one");
  const copy = pass.copies.find(({ id }) => id === repair.id);
  const sources = votersAmong(soundCopies(pass))
    .filter((each) => each !== copy)
    .toSorted((a, b) => Number(a.id === leader) - Number(b.id === leader))
    .flatMap(({ id }) => known.find((each) => each.id === id)?.address ?? [])
    .slice(0, SOURCES_MAX);
  const stopped = votersAmong(stoppedCopies(pass, known));
  if (copy === undefined || copy.isAbsent) repair.failure = absentFailure(copy);
  else if (pass.lacksMajority || sources.length === 0)
    repair.failure = "no majority of the voters agrees on the correct data";
  // One of two voters is no minority, but it could never be repaired otherwise.
  else if (
    copy.kind === "voter" &&
    stopped.length > 0 &&
    !stopped.includes(copy) &&
    !mayStop(pass, copy, known)
  )
    repair.failure = `too many nodes would be out of service; repair ${stopped[0]!.name} first`;
  else {
    // A standby may not reach the members at their own addresses, so it copies from the sources that it follows.
    const permit = copy.kind !== "standby" && { sources, secret: repair.secret };
    return { task: { type: "repair", runId, ...permit }, copies: [copy] };
  }
  return undefined;
}

function stoppedCopies({ copies }: Pass, known: readonly KnownCopy[]): RunCopy[] {
  const withdrawn = new Set(known.filter(({ isWithdrawn }) => isWithdrawn).map(({ id }) => id));
  return copies.filter(
    (copy) =>
      copy.isQuarantined ??
      copy.isStalled ??
      copy.isToldToStop ??
      (copy.isAbsent && withdrawn.has(copy.id)),
  );
}

/** It counts the copies as they are now, because members may have left or lost their vote during the run. */
function mayStop(pass: Pass, copy: RunCopy, known: readonly KnownCopy[]): boolean {
  const stopped = new Set([copy, ...stoppedCopies(pass, known)].map(({ id }) => id));
  const isMinority = (all: readonly KnownCopy[]): boolean =>
    2 * all.filter(({ id }) => stopped.has(id)).length < all.length;
  const voters = known.filter(({ kind }) => kind === "voter");
  return isMinority(known) && (voters.every(({ id }) => id !== copy.id) || isMinority(voters));
}

/**
 * Takes the outcomes of a step into the run.
 *
 * @returns False if a copy has missed the step and `mayRepeat` is set. The run then stays where it is.
 */
export function takeStep(
  run: Run,
  open: OpenStep,
  known: readonly KnownCopy[],
  mayRepeat: boolean,
): boolean {
  const { pass } = run;
  const { task, copies: ids } = open.step;
  const taken: Taken[] = [];
  let isRepeated = false;
  for (const copy of pass.copies.filter(({ id }) => ids.includes(id))) {
    const report = open.reports.get(copy.id);
    const outcome = (report && noteReport(pass, copy, report, task)) ?? open.outcomes.get(copy.id);
    assert(outcome !== undefined, "a step ends when each of its copies has an outcome");
    if (!("reason" in outcome)) taken.push({ copy, outcome });
    else if (outcome.type === "missed" && mayRepeat) isRepeated = true;
    else if (task.type === "repair") run.repair!.failure = outcome.reason;
    else dropOut(copy, outcome);
  }
  if (isRepeated) return false;
  if (taken.length > 0) takeOutcomes(run, task, taken, known);
  if (!isAction(task) && pass.phase === task.type) limitStandbys(pass, taken);
  return true;
}

/** Counts a step after which its phase goes on, and leaves out the standby nodes that alone have prolonged the pass too often. */
function limitStandbys(pass: Pass, taken: readonly Taken[]): void {
  const busy = taken.filter(({ outcome }) => outcome.type !== "pages" || !outcome.isEnd);
  const left = pass.standbySteps ?? STANDBY_STEPS;
  if (busy.some(({ copy }) => copy.kind !== "standby")) pass.standbySteps = left + STANDBY_FACTOR;
  else if (left > 0) pass.standbySteps = left - 1;
  else for (const { copy } of busy) dropOut(copy, TOO_LONG);
}

interface Taken<Type = Outcome["type"]> {
  readonly copy: RunCopy;
  readonly outcome: Outcome & { readonly type: Type };
}

/** @returns A failure that takes the place of the reported outcome. */
function noteReport(
  pass: Pass,
  copy: RunCopy,
  report: NodeReport,
  task: Task,
): Failure | undefined {
  copy.isQuarantined = report.isQuarantined || undefined;
  copy.isStalled = report.isStalled || undefined;
  if (report.feedsStandby) pass.feedsStandby = true;
  if (task.type === "repair") copy.store = report.store;
  const isDone = report.outcome?.type === task.type && task.type !== "repair";
  return isDone ? objectionTo(pass, copy, report, task) : undefined;
}

function absentFailure(copy: RunCopy | undefined): string {
  const failure = "it is unavailable; restart it, and retry the repair";
  if (copy === undefined || copy.kind === "standby" || copy.kind === "read-replica") return failure;
  return `${failure}. If its data is lost, run "kvsctl cluster add --name ${copy.name}" to replace it`;
}

function objectionTo(
  pass: Pass,
  copy: RunCopy,
  report: NodeReport,
  task: Task,
): Failure | undefined {
  if (isAction(task)) {
    const hasObeyed = report.isQuarantined === (task.type === "quarantine");
    return hasObeyed ? undefined : { type: "failed", reason: `its ${task.type} had no effect` };
  }
  if ((copy.store ??= report.store) !== report.store) {
    pass.isSpoiled = true;
    return { type: "failed", reason: "it replaced its store during the verification" };
  }
  // The pages are read to their end first, so that the report can name the damaged ones.
  if (report.damage === undefined || task.type === "pages") return undefined;
  return { type: "damaged", reason: `it has detected damage in its store (${report.damage})` };
}

function dropOut(copy: RunCopy, { type, reason }: Failure): void {
  if (type !== "damaged") copy.isAbsent = true;
  if (type !== "damaged" && copy.state !== undefined) return;
  copy.state = type === "damaged" || copy.damagedPages !== undefined ? "damaged" : "not-compared";
  copy.reason = reason;
}

/** `OpenStep` has made sure that the outcomes are of the task's type. */
function takeOutcomes(
  run: Run,
  task: Task,
  taken: readonly Taken[],
  known: readonly KnownCopy[],
): void {
  const { pass } = run;
  const { copy: first, outcome } = taken[0]!;
  if (task.type === "pages") takePages(pass, taken as Taken<"pages">[], task.count);
  else if (task.type === "rows") {
    if (!compareRows(pass, taken as Taken<"rows">[], task.partBytes)) return;
    for (const copy of soundCopies(pass).filter(({ doubt }) => doubt !== undefined)) {
      pass.isSpoiled = true;
      copy.state = "not-compared";
      copy.reason = "it differed in rows that were overwritten before they could be identified";
    }
    confirmSoundCopies(pass);
    enter(pass, isRepairDue(run) ? "end" : "indexes");
  } else if (outcome.type === "indexes") {
    pass.indexFindings = [...pass.indexFindings, ...outcome.findings].slice(0, LISTED_MAX);
    pass.doneBytes += outcome.bytes;
    if (outcome.next === undefined || outcome.next <= pass.from) pass.phase = "end";
    else pass.from = outcome.next;
  } else if (outcome.type === "repair") {
    run.repair = { ...run.repair!, isDone: true, oldFilesPath: outcome.oldFilesPath };
    if (hasOnlyWrongPeers(pass, first)) confirmCopies(pass, [first]);
    run.pass = nextPass(pass, known);
  }
}

/**
 * Whether there are voters besides a repaired node and its source, and all of them have lost a vote.
 * The new store could then never be confirmed, nor those voters repaired. So it counts at once: a
 * majority has vouched for each row of its source in this very pass.
 */
function hasOnlyWrongPeers({ copies }: Pass, repaired: RunCopy): boolean {
  const others = votersAmong(copies).filter((copy) => copy !== repaired);
  return others.length > 1 && others.filter(({ state }) => state !== "differs").length === 1;
}

function takePages(pass: Pass, taken: readonly Taken<"pages">[], count: number): void {
  for (const { copy, outcome } of taken) {
    copy.pagesRead += outcome.readCount;
    if (outcome.damagedCount === 0) continue;
    copy.damagedPages = [...(copy.damagedPages ?? []), ...outcome.damaged].slice(0, LISTED_MAX);
    copy.damagedPageCount = (copy.damagedPageCount ?? 0) + outcome.damagedCount;
  }
  pass.from += count;
  pass.doneBytes += count * PAGE_BYTES;
  if (taken.some(({ outcome }) => !outcome.isEnd)) return;
  for (const { copy } of taken) {
    if (copy.damagedPages !== undefined)
      dropOut(copy, { type: "damaged", reason: "its page file has damaged pages" });
  }
  enter(pass, "rows");
}

function enter(pass: Pass, phase: Pass["phase"]): void {
  Object.assign(pass, { phase, from: 0, doneBytes: 0, after: undefined });
}
