/** Runs in any state, for tests of the functions that plan, judge and report them. */
import { newPass } from "../../src/verify/run-plan.ts";
import { type KnownCopy } from "../../src/verify/verified-node.ts";
import { type Pass, type Run, type RunCopy } from "../../src/verify/verify-messages.ts";

/** The report of a healthy node that has never replaced its store. */
export const REPORT = {
  name: "",
  store: "1-0",
  isQuarantined: false,
  isStalled: false,
  feedsStandby: false,
  advance: 0,
  doneBytes: 0,
};

export const DIFFERS = { state: "differs" } as const;
export const DAMAGED = { state: "damaged" } as const;
export const DOWN = { state: "not-compared", isAbsent: true } as const;
export const QUARANTINED = { isQuarantined: true } as const;
/** A store that came from a snapshot, and that no run has confirmed. */
export const FRESH = { store: "1-1" } as const;

/** What a run knows of its copies, by name. Copies that are not listed have agreed so far. */
export type Marks = Readonly<Record<string, Partial<RunCopy>>>;

const KINDS = { n: "voter", l: "learner", r: "read-replica", s: "standby" } as const;

/** @param names Such as `n1 n2 r1`. The first letter tells the kind of a copy. */
export function knownCopies(names: string): KnownCopy[] {
  return names.split(" ").map((name) => {
    const kind = KINDS[name[0] as keyof typeof KINDS];
    return { id: name, name, kind, ...(kind !== "standby" && { address: `${name}:5000` }) };
  });
}

export function runOf(names: string, marks: Marks = {}, members: Partial<Pass> = {}): Run {
  const pass = { ...newPass(knownCopies(names), []), ...members };
  for (const copy of pass.copies) Object.assign(copy, { store: REPORT.store }, marks[copy.name]);
  return {
    id: "run",
    isScheduled: false,
    startedMs: 0,
    isHurried: true,
    pass,
    repeatCount: 0,
    wrongLeaders: [],
  };
}

/** One member of each copy, with `-` where it is absent. */
export function column({ copies }: Pass, member: "state" | "doubt" | "rowsRead"): string {
  return copies.map((copy) => copy[member] ?? "-").join(" ");
}
