import { isKvsError } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { ALL_CASES } from "./all-cases.ts";
import { type CaseContext, type ConformanceCase } from "./conformance-case.ts";

/** How often a case may begin anew in a cluster. */
const TRIES_MAX = 3;

/** One kind of database. */
export interface Subject {
  /** What of a case's context it has: `reopen` if what was written outlives the closing, `connect` if it has connections. */
  readonly offers: readonly (keyof CaseContext)[];
  /** Default: all. */
  readonly cases?: readonly ConformanceCase[];
  start?(): Promise<void>;
  stop?(): Promise<void>;
  /** Names of cases that do not hold for it yet; it is an error if one of them does. */
  readonly gaps?: readonly string[];
  /**
   * Of a cluster. On a busy machine its leadership moves without any fault: a write may then end with an unknown
   * outcome or be repeated out of order, and an open transaction is rolled back. A case that meets that begins anew, in another store.
   */
  term?(): Promise<number>;
  /** A store for one case, and its databases. */
  newStore(caseNumber: number): Promise<SubjectStore>;
}

export interface SubjectStore {
  /** The database that the case begins with. */
  readonly database: string;
  open(database: string): Promise<Database>;
}

/** A case, ready to run on one subject. */
export interface SubjectCase {
  readonly name: string;
  /** @throws If what the name says is not true. */
  readonly run: () => Promise<void>;
}

/** Every case whose needs the subject meets. */
export function casesOf(subject: Subject): SubjectCase[] {
  return (subject.cases ?? ALL_CASES).flatMap((each, number) =>
    each.needs === undefined || subject.offers.includes(each.needs)
      ? [{ name: each.name, run: () => tryCase(subject, each, number) }]
      : [],
  );
}

async function tryCase(subject: Subject, each: ConformanceCase, number: number): Promise<void> {
  for (let tries = 1; ; tries++) {
    const store = await subject.newStore(number);
    const term = await subject.term?.();
    try {
      await runCase(each, store, subject);
      return;
    } catch (error) {
      if (tries === TRIES_MAX || !(await wasDisturbed(subject, each, error, term))) throw error;
    }
  }
}

/** @param term That before the case. */
async function wasDisturbed(
  subject: Subject,
  { needsOrder }: ConformanceCase,
  error: unknown,
  term: number | undefined,
): Promise<boolean> {
  if (subject.term === undefined) return false;
  if (isKvsError(error) && error.outcome === "unknown") return true;
  // `expectError` reports another error than it expects by that error's message.
  const hasLostLeader = String(error).includes("NOT_LEADER: ");
  return (needsOrder === true || hasLostLeader) && term !== (await subject.term());
}

async function runCase(
  each: ConformanceCase,
  store: SubjectStore,
  { offers }: Subject,
): Promise<void> {
  let current = await store.open(store.database);
  const reopen = async (database: string): Promise<Database> => {
    await current.close();
    current = await store.open(database);
    return current;
  };
  try {
    await each.run(current, {
      reopen: offers.includes("reopen") ? reopen : undefined,
      connect: offers.includes("connect") ? () => store.open(store.database) : undefined,
      history: offers.includes("history"),
    });
  } finally {
    await current.close();
  }
}
