/**
 * Finishes transactions across stores whose client has died: step 6 of transaction-across.ts. A store does this with its
 * peers, and a program with the databases that it gives to `resolveAcross`.
 *
 * Nobody keeps a list of which store is where. A question goes to all parties, and a party that is not on the timeline
 * in question says so.
 */
import { isKvsError, withoutCode } from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { unlessForbidden } from "../../base/protocol-error.ts";
import type { AnyDatabase, ExecutorDatabase } from "../database.ts";
import { PLAIN } from "../../executors/executor.ts";
import {
  type AcrossDecision,
  type AcrossOutcome,
  type AcrossPart,
  acrossGlobalId,
  acrossPartOf,
} from "../../requests/across-requests.ts";
import type { AnswerTo, DataRequest, RequestOf } from "../../requests/requests.ts";

/** So many transactions are resolved at once, and share their syncs. */
const AT_ONCE = 64;

/** A store that can be asked, or one node of it. */
export interface AcrossParty {
  /** For messages. */
  readonly name: string;
  ask<R extends DataRequest>(request: R): Promise<AnswerTo<R>>;
}

/** The result of `resolveAcross`. Its ids are the global ids that `db.inDoubt` lists. */
export interface AcrossResolution {
  /** The ids of the transactions that the call committed. */
  readonly committed: readonly string[];
  /** The ids of the transactions that the call rolled back. */
  readonly rolledBack: readonly string[];
  /** The transactions whose outcome could not be determined, each with the reason. */
  readonly inDoubt: readonly { readonly globalId: string; readonly reason: string }[];
}

/**
 * Commits or rolls back what `transactionAcross` has left prepared in these databases, as its home has decided, and removes
 * the decisions that all participants have applied. It is safe at any time, also beside running transactions.
 *
 * The transactions of a server are left to that server if the login may not call `inDoubt`.
 *
 * @throws {KvsError} `BAD_OPTION`; errors of a database that cannot list its transactions.
 */
export async function resolveAcross(databases: readonly AnyDatabase[]): Promise<AcrossResolution> {
  const parties = checkDatabases("resolveAcross", databases).map(partyOf);
  const resolutions: AcrossResolution[] = [];
  for (const party of parties) {
    const parts = await preparedParts(party).catch(unlessForbidden);
    resolutions.push(await resolveParts(party, parts ?? [], parties));
  }
  for (const home of parties) await deliverDecisions(home, parties).catch(unlessForbidden);
  // Several databases of one store list the same transactions.
  const inDoubt = resolutions.flatMap((each) => each.inDoubt);
  return {
    committed: resolutions.flatMap((each) => each.committed),
    rolledBack: resolutions.flatMap((each) => each.rolledBack),
    inDoubt: [...new Map(inDoubt.map((each) => [each.globalId, each])).values()],
  };
}

/** What a store has prepared for transactions across stores. */
export async function preparedParts(party: AcrossParty): Promise<AcrossPart[]> {
  const prepared = await party.ask({ type: "inDoubt" });
  return prepared.flatMap((each) => acrossPartOf(each) ?? []);
}

/** Asks the homes of what `participant` has prepared, and applies their answers. */
export async function resolveParts(
  participant: AcrossParty,
  parts: readonly AcrossPart[],
  homes: readonly AcrossParty[],
): Promise<AcrossResolution> {
  const [committed, rolledBack]: [string[], string[]] = [[], []];
  const inDoubt: AcrossResolution["inDoubt"][number][] = [];
  await inGroups(parts, async (part) => {
    const globalId = acrossGlobalId(part.id, part.participant);
    const outcome = await resolvePart(participant, part, homes);
    if (typeof outcome === "object") inDoubt.push({ globalId, ...outcome });
    else (outcome === "committed" ? committed : rolledBack).push(globalId);
  });
  return { committed, rolledBack, inDoubt };
}

async function resolvePart(
  party: AcrossParty,
  { id, secret, participant, home, timeline }: AcrossPart,
  homes: readonly AcrossParty[],
): Promise<AcrossOutcome | { readonly reason: string }> {
  const decision = await askAll(homes, { type: "askDecision", id, secret, timeline: home });
  if (typeof decision === "object") {
    const causes =
      "it is not among the given databases, is unreachable, or was restored or promoted";
    const asked = decision.failures.map((failure) => `; ${failure}`).join("");
    return {
      reason: `the transaction's home store, which decides its outcome, was not found: ${causes}${asked}`,
    };
  }
  // A restored participant may have lost its commit, after which the home has removed the decision.
  const isCommit = decision === "committed";
  const apply = { id, secret, participant, isCommit, timeline: isCommit ? undefined : timeline };
  const applied = await askAll([party], { type: "applyDecision", ...apply });
  if (typeof applied !== "object") return applied;
  const restored =
    "this store was restored or promoted, and the transaction's home store has no record of the outcome";
  return { reason: applied.failures[0] ?? restored };
}

/**
 * Sends the decisions that a home still stores to their participants, and removes each that all of them have applied.
 *
 * @returns How many are left.
 */
export async function deliverDecisions(
  home: AcrossParty,
  parties: readonly AcrossParty[],
): Promise<number> {
  let leftCount = 0;
  const deliver = async ({ id, secret, participants }: AcrossDecision): Promise<void> => {
    const outcomes = await Promise.all(
      participants.map((timeline, participant) => {
        const apply = { id, secret, participant, isCommit: true, timeline };
        return askAll(parties, { type: "applyDecision", ...apply });
      }),
    );
    if (outcomes.some((outcome) => typeof outcome === "object")) leftCount++;
    else await home.ask({ type: "forgetDecision", id, secret });
  };
  for (let after: string | undefined; ;) {
    const decisions = await home.ask({ type: "listDecisions", after });
    if (decisions.length === 0) return leftCount;
    await inGroups(decisions, deliver);
    after = decisions.at(-1)!.id;
  }
}

/** The first answer of a party that is the store in question. A party that hangs delays only a failure. */
function askAll(
  parties: readonly AcrossParty[],
  request: RequestOf<"askDecision" | "applyDecision">,
): Promise<AcrossOutcome | { readonly failures: readonly string[] }> {
  return new Promise((resolve, reject) => {
    const failures: string[] = [];
    const asked = parties.map(async (party) => {
      try {
        const outcome = await party.ask(request);
        if (outcome !== "other-timeline") resolve(outcome);
      } catch (error) {
        if (!isKvsError(error)) throw error;
        failures.push(`${party.name}: ${withoutCode(error)}`);
      }
    });
    Promise.all(asked).then(() => resolve({ failures }), reject);
  });
}

async function inGroups<T>(items: readonly T[], act: (item: T) => Promise<void>): Promise<void> {
  for (let at = 0; at < items.length; at += AT_ONCE)
    await Promise.all(items.slice(at, at + AT_ONCE).map(act));
}

/** @param index Its place in the caller's list. */
export function partyOf({ executor }: ExecutorDatabase, index: number): AcrossParty {
  return { name: `databases[${index}]`, ask: async (request) => executor.execute(request, PLAIN) };
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkDatabases(call: string, databases: unknown): readonly ExecutorDatabase[] {
  if (!Array.isArray(databases) || databases.length === 0) {
    const expected = `the first argument of ${call} must be an array of one or more databases, such as [a, b]`;
    throw badArgument("databases", `${expected}, but got ${describeGiven(databases)}`);
  }
  // A bundler may give each route its own copy of this package, so `instanceof` would not do.
  const wrong = databases.findIndex((each?: Partial<ExecutorDatabase>) => !each?.environment);
  if (wrong === -1) return [...(databases as ExecutorDatabase[])];
  const given: unknown = databases[wrong];
  const message =
    given instanceof Promise
      ? `databases[${wrong}] is a promise; add await before open or connect`
      : `databases[${wrong}] must be a database from kvsdb's open or connect; kvsdb/web databases are not supported`;
  throw badArgument("databases", message);
}
