import { toJson } from "@kvs/codec/internal";
import { closestName, quote } from "@kvs/env/internal";
import {
  type Database,
  type JobDescription,
  type JobSelection,
  type JobState,
  type Queue,
  type QueueStats,
  existingQueue,
  unlessForbidden,
} from "@kvs/protocol/internal";
import { confirmDeletion } from "../ask-person.ts";
import { CommandFailure, type Invocation } from "../invocation.ts";
import { type Output, counted, harmless } from "../output.ts";
import { duration } from "../units.ts";
import { withSource } from "../with-source.ts";

export interface ListFlags {
  readonly state?: JobState;
  readonly limit?: number;
}

export type RetryFlags = JobSelection<"failed" | "delayed">;

export interface PurgeFlags extends JobSelection<"failed" | "delayed" | "ready" | "all"> {
  readonly yes?: boolean;
}

const STATES = ["ready", "delayed", "running", "failed"] as const;

/** A queue whose jobs the caller may not read has no figures. */
export function listQueues(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const rows: unknown[][] = [];
    for (const name of await database.queues()) {
      const stats = await database.queue(name).stats().catch(unlessForbidden);
      if (output.isJson) await output.value({ name, ...stats });
      else rows.push([name, ...STATES.map((state) => stats?.[state] ?? ""), ageOf(stats)]);
    }
    if (rows.length > 0) await output.table(["queue", ...STATES, "oldest"], rows);
    else await output.say(`${database.name} has no queues`);
  });
}

export function listJobs(
  invocation: Invocation,
  name: string,
  { state: only, limit = 100 }: ListFlags,
): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const queue = await namedQueue(database, name);
    let isEmpty = true;
    for (const state of only === undefined ? STATES : [only]) {
      const jobs = await queue.jobs(state, { limit });
      for (const job of jobs) await printJob(output, state, job);
      if (jobs.length === limit)
        await output.say(`(there may be more ${state} jobs; --limit shows up to 1000)`);
      isEmpty &&= jobs.length === 0;
    }
    if (isEmpty) await output.say(`${name} has no ${nounOf(only)}s`);
  });
}

export function retryJobs(invocation: Invocation, name: string, flags: RetryFlags): Promise<void> {
  const retry = async (database: Database): Promise<void> => {
    const retried = await (await namedQueue(database, name)).retry(selectionOf(flags));
    if (retried === 0 && flags.key !== undefined)
      throw noSuchJob(name, flags.state ?? "failed or delayed", flags.key);
    await report(invocation.output, "retried", retried);
  };
  return withSource(invocation, retry);
}

/** As `kvsctl delete`, it asks first unless a key names the one job. */
export function purgeJobs(invocation: Invocation, name: string, flags: PurgeFlags): Promise<void> {
  const { key, yes = false, state = key === undefined ? "failed" : "all" } = flags;
  const purge = async (database: Database): Promise<void> => {
    const queue = await namedQueue(database, name);
    if (key === undefined && !yes) {
      const stats = await queue.stats();
      const count = state === "all" ? stats.ready + stats.delayed + stats.failed : stats[state];
      if (count === 0) return report(invocation.output, "purged", 0);
      if (!(await confirmDeletion(`${counted(count, nounOf(state))} from ${name}`)))
        return undefined;
    }
    const purged = await queue.purge(selectionOf(flags));
    if (purged === 0 && key !== undefined)
      throw noSuchJob(name, state === "all" ? "failed or waiting" : state, key);
    return report(invocation.output, "purged", purged);
  };
  return withSource(invocation, purge);
}

function namedQueue(database: Database, name: string): Promise<Queue> {
  return existingQueue(database, name, (names) => {
    const closest = closestName(name, names);
    const advice =
      closest === undefined
        ? "kvsctl queue list shows the queues that you can access"
        : `did you mean ${closest}?`;
    return new CommandFailure(harmless(`there is no queue ${name} in ${database.name}; ${advice}`));
  });
}

/** A table would cut the key, which `--key` needs whole, and the error. */
async function printJob(output: Output, state: JobState, job: JobDescription): Promise<void> {
  if (output.isJson) return output.value({ state, ...job });
  const { key, attempt, data, error, failedAt, startedAt, runAt } = job;
  const time = (failedAt ?? startedAt ?? runAt)?.toISOString();
  const when = `${state} ${state === "delayed" ? "until" : "since"} ${time}`;
  const lines = [
    `${toJson(key)}: ${when}, ${counted(attempt, "attempt")}`,
    output.fitted(`  ${toJson(data)}`),
    ...(error?.split(/\r?\n/, 1).map((line) => `  ${line}`) ?? []),
  ];
  return output.line(harmless(lines.join("\n")));
}

function report(output: Output, verb: string, count: number): Promise<void> {
  return output.isJson
    ? output.value({ [verb]: count })
    : output.line(`${verb} ${counted(count, "job")}`);
}

/** Leaves out the other flags of the command. */
function selectionOf<State>({ state, key }: JobSelection<State>): JobSelection<State> {
  return { ...(state !== undefined && { state }), ...(key !== undefined && { key }) };
}

function noSuchJob(name: string, states: string, key: string): CommandFailure {
  return new CommandFailure(`${name} has no ${states} job with the key ${quote(key)}`);
}

function nounOf(state: JobState | "all" = "all"): string {
  return state === "all" ? "job" : `${state} job`;
}

function ageOf(stats: QueueStats | undefined): string {
  return stats === undefined || stats.ready === 0 ? "" : duration(stats.oldestMs);
}
