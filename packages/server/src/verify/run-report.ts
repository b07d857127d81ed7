/** Turns the state of a run into the report that people read. */
import { type VerifiedCopy, type VerifyReport } from "@kvs/protocol";
import { indexAdvice } from "@kvs/query/engine/internal";
import { FRESH_COPY_REASON, soundCopies, votersAmong } from "./compare-rows.ts";
import { countIndependent } from "./fresh-copies.ts";
import { departedCopies, isRepairDue, isWrong } from "./run-plan.ts";
import { type KnownCopy } from "./verified-node.ts";
import { type Pass, type Run, type RunCopy } from "./verify-messages.ts";

/** Stands for a standby whose nodes have never reported. */
const UNKNOWN_STANDBY: RunCopy = {
  id: "",
  name: "(standby)",
  kind: "standby",
  rowsRead: 0,
  pagesRead: 0,
  state: "not-compared",
  reason:
    "none of the standby's nodes has ever reported: " +
    "they are down, are still copying, or run a version without verification",
};

export interface ReportFacts {
  readonly leader: string | undefined;
  readonly dataBytes: number;
  /** What the step under way has done. */
  readonly stepBytes?: number | undefined;
  readonly backup?: VerifyReport["backup"];
}

export function runningReport(run: Run, facts: ReportFacts): VerifyReport {
  const { id, isScheduled, startedMs, pass } = run;
  const doneBytes = Math.min(pass.doneBytes + (facts.stepBytes ?? 0), Number.MAX_SAFE_INTEGER);
  const phase = pass.phase === "end" ? (isRepairDue(run) ? "repair" : "indexes") : pass.phase;
  return {
    id,
    isScheduled,
    startedMs,
    progress: { phase, doneBytes, estimatedBytes: Math.max(doneBytes, facts.dataBytes) },
    copies: pass.copies.map((copy) =>
      copyOf(run, uncompared(copy, "the verification is still running"), facts),
    ),
    indexFindings: pass.indexFindings,
    ...(facts.backup && { backup: facts.backup }),
    advice: [],
  };
}

export function finalReport(
  run: Run,
  facts: ReportFacts & {
    readonly endedMs: number;
    readonly known: readonly KnownCopy[];
    readonly hasUnknownStandby: boolean;
  },
): VerifyReport {
  const { pass, repair } = run;
  const isLone = pass.lacksMajority && soundCopies(pass).length === 1;
  const all = facts.known.map((known) => {
    const copy = pass.copies.find(({ id }) => id === known.id);
    if (copy === undefined)
      return uncompared(
        { ...known, rowsRead: 0, pagesRead: 0 },
        "it joined during the verification",
      );
    return isLone ? uncompared(copy, "no other copy could be compared with it") : copy;
  });
  // An administrator has removed the other kinds of copies, but a read replica leaves the list by itself, and may return.
  all.push(
    ...departedCopies(pass, facts.known).filter(
      (copy) => copy.kind === "read-replica" && (copy.store !== undefined || isWrong(copy)),
    ),
  );
  if (facts.hasUnknownStandby) all.push(UNKNOWN_STANDBY);
  const states = all.flatMap(({ state }) => state ?? []);
  const hasFailed =
    all.some(isWrong) || pass.indexFindings.length > 0 || repair?.failure !== undefined;
  const running = runningReport(run, facts);
  return {
    ...running,
    endedMs: facts.endedMs,
    verdict: hasFailed ? "failed" : states.length > 0 ? "incomplete" : "ok",
    progress: { ...running.progress, estimatedBytes: running.progress.doneBytes },
    copies: all.map((copy) => copyOf(run, copy, facts)),
    advice: adviceOn(run, all),
  };
}

/** The report without keys, and without the names of databases, collections and indexes. */
export function withoutNames(report: VerifyReport): VerifyReport {
  const description = "a row (run kvsctl cluster verify to see which)";
  const aboutIndexes = new Set(report.indexFindings.map(indexAdvice));
  return {
    ...report,
    copies: report.copies.map(({ difference, ...copy }) => ({
      ...copy,
      ...(difference && {
        difference: { kind: difference.kind, space: difference.space, description },
      }),
    })),
    indexFindings: report.indexFindings.map(() => ({
      problem: "an index does not match its documents; run kvsctl cluster verify to see which",
    })),
    advice: report.advice.filter((sentence) => !aboutIndexes.has(sentence)),
  };
}

function uncompared(copy: RunCopy, reason: string): RunCopy {
  return copy.state === undefined ? { ...copy, state: "not-compared", reason } : copy;
}

function copyOf(
  { repair, wrongLeaders }: Run,
  copy: RunCopy,
  { leader }: ReportFacts,
): VerifiedCopy {
  const { id, name, kind, state = "agrees", reason, difference, rowsRead, pagesRead } = copy;
  const oldFilesPath = repair?.id === id ? repair.oldFilesPath : undefined;
  return {
    name,
    kind,
    isLeader: id === leader,
    state,
    ...(reason !== undefined && { reason }),
    ...(difference && { difference }),
    damagedPages: copy.damagedPages ?? [],
    damagedPageCount: copy.damagedPageCount ?? 0,
    rowsRead,
    pagesRead,
    isQuarantined: copy.isQuarantined === true,
    ...(wrongLeaders.includes(name) && { hasLedWhileWrong: true }),
    ...(oldFilesPath !== undefined && { oldFilesPath }),
  };
}

function adviceOn(
  { pass, repair, wrongLeaders, doubted = [] }: Run,
  copies: readonly RunCopy[],
): string[] {
  const advice = copies.flatMap((copy) => adviceOnCopy(copy, pass) ?? []);
  if (repair?.failure !== undefined) {
    const name = pass.copies.find(({ id }) => id === repair.id)?.name ?? "The node";
    advice.unshift(`${name} was not repaired: ${repair.failure}.`);
  }
  advice.push(...wrongLeaders.map(wrongLeaderAdvice));
  for (const name of doubted) {
    advice.push(
      `${name} differed from other copies in a row that could not be identified, and may have served wrong ` +
        "data. Check its memory and disk, and verify again when there are fewer writes.",
    );
  }
  return [...new Set([...advice, ...pass.indexFindings.map(indexAdvice)])];
}

function wrongLeaderAdvice(name: string): string {
  return (
    `${name} was the leader while its data was wrong. Writes based on that data are on every node, and ` +
    "a repair does not undo them. Check the data that depends on the row that differed."
  );
}

/** The wrong leaders of a report that do not agree yet. The next report replaces this one, so it repeats the warning. */
export function wrongLeadersIn({ copies }: VerifyReport): string[] {
  return copies
    .filter(({ state, hasLedWhileWrong }) => state !== "agrees" && hasLedWhileWrong)
    .map(({ name }) => name);
}

function adviceOnCopy(copy: RunCopy, pass: Pass): string | undefined {
  const voters = votersAmong(pass.copies);
  const { name, kind, state } = copy;
  if (state === undefined) return undefined;
  if (copy === UNKNOWN_STANDBY)
    return "Start or upgrade the standby, and verify again. If it is gone for good, start the primary's nodes without --standby-of.";
  if (state === "undecided") return undecidedAdvice(pass);
  if (state === "not-compared") {
    if (!copy.isAbsent) return "Verify again when all nodes are up.";
    return `Start or upgrade ${name}, and verify again. If ${kind === "standby" ? "its whole standby" : "it"} is gone for good, run: kvsctl cluster remove ${name}`;
  }
  if (voters.every((voter) => isWrong(voter) || voter.isQuarantined))
    return (
      "No voter has a copy that is known to be correct. " +
      "Check the disks, and restore a backup with kvsctl backup restore, or promote a healthy standby."
    );
  if (state === "damaged") return damageAdvice(name, pass);
  return `${name} ${copy.isQuarantined ? "is quarantined" : "is still serving incorrect data"}. Run: kvsctl cluster repair ${name}`;
}

function undecidedAdvice({ copies }: Pass): string {
  const fresh = copies.filter(({ reason }) => reason === FRESH_COPY_REASON).map(({ name }) => name);
  const cause =
    fresh.length === 0
      ? "No majority agrees, so no node can be repaired."
      : `No majority agrees without the fresh copies (${fresh.join(", ")}), which may have inherited a wrong row from their source. The minority may be right, so no node can be repaired.`;
  const read = votersAmong(copies).some(({ state }) => state === "not-compared")
    ? "Bring back the voters that were not compared. If you cannot, read"
    : "Read";
  return `${cause} ${read} the reported row on each node before you change anything. If most voters are right, replace the wrong nodes (kvsctl cluster remove, kvsctl cluster add). If not, create a new cluster from a correct node (kvsctl cluster recover), or restore a backup.`;
}

/** The rows of a damaged node are not compared, so it may have the only correct copy of one. */
function damageAdvice(name: string, pass: Pass): string {
  const sound = votersAmong(soundCopies(pass));
  const warning =
    sound.length > 1 && countIndependent(pass, sound) === 1
      ? `The voters that agree may be copies of one node, so first copy the data directory of ${name} to a safe place. `
      : "";
  return `${warning}Check the disk of ${name}, and run: kvsctl cluster repair ${name}`;
}
