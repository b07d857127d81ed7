/**
 * What servers with default settings do when they are offered three times their peak rate.
 *
 *     warm-up → peak (closed loop) → overload (open loop) → recovery → open calls end → check
 *
 * A closed loop cannot show a collapse, because its callers slow down with the server.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { cpuMicrosOf, untilIdle } from "../cpu.ts";
import { offerAtRate, runCallersUntil } from "../load.ts";
import { Bystander, type BystanderResult } from "../overload/bystander.ts";
import { CallTally } from "../overload/call-tally.ts";
import { OVERLOAD_KINDS, type OverloadKind } from "../overload/kinds.ts";
import { type Kind, type Workload } from "../overload/workload.ts";
import { PATIENT } from "../servers/job-queues.ts";
import { KvsCluster } from "../servers/kvs-cluster.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { median } from "../statistics.ts";
import { RowFailure } from "../suite.ts";

export interface OverloadOptions {
  /** An empty folder for the servers' data. */
  readonly folder: string;
  /** Requests time out after 10 s, so a short run measures a burst that the server can queue. */
  readonly durationMs: number;
  /** Default: 1. */
  readonly nodes?: 1 | 3;
  /** How long to wait for the recovery, and then for open calls. Default: three times the duration, up to a minute. */
  readonly recoveryMsMax?: number;
}

export interface OverloadResult extends OverloadPhase {
  /** Successes per second in the closed loop with the best number of callers. */
  readonly peakPerS: number;
  /** The rate of successes during the overload, as a share of the peak rate. */
  readonly successShare: number;
  /** The latency of another process's puts during the overload. */
  readonly bystander: BystanderResult;
  /** Failures from the start of the overload on, by "CODE/outcome". */
  readonly errors: Readonly<Record<string, number>>;
  readonly unknownOutcomes: number;
  /** Calls that were still open `recoveryMsMax` after the load ended. */
  readonly unfinishedCalls: number;
  /** 1 if there was no election. */
  readonly terms: number;
  /** From the fall of the load to the start of the first series of calls with normal latency, or `recoveryMsMax`. */
  readonly recoveryMs: number;
}

/** What happened until the load fell. Later successes do not count. */
interface OverloadPhase {
  /** Less than three times the peak if the generator was late, or had `PENDING_MAX` open calls. */
  readonly sentPerS: number;
  readonly successPerS: number;
  readonly successesBySecond: readonly number[];
  /** Acknowledged calls per second, without those that lost their condition. */
  readonly appliedPerS: number;
  /** The CPU time of all nodes. */
  readonly serverCpuMs: number;
  /** If this is close to the duration, the generator limits the result. */
  readonly generatorCpuMs: number;
}

interface Run {
  readonly kind: Kind;
  readonly workload: Workload;
  readonly tally: CallTally;
  readonly pids: readonly number[];
}

const LOAD_FACTOR = 3;
const PEAK_MS_MAX = 3000;
/** A closed loop that uses up a supply ends after this many calls for each millisecond of its duration. */
const PEAK_SUPPLY_PER_MS = 4;
/** Latency is normal if a series of calls takes at most this multiple of its time on the idle server. */
const NORMAL_FACTOR = 3;
const SERIES_CALLS = 5;
const SERIES_PAUSE_MS = 20;
const RECOVERY_MS_MAX = 60_000;
/** The client's default `requestsMax`. */
const PENDING_MAX = 65_536;

/**
 * Starts new servers, overloads them with one kind of call, and checks their data.
 *
 * @throws RowFailure if the data does not match the responses.
 * @throws The first error that does not mean overload.
 */
export async function measureOverload(
  name: OverloadKind,
  { folder, durationMs, nodes = 1, ...options }: OverloadOptions,
): Promise<OverloadResult> {
  const { recoveryMsMax = Math.min(RECOVERY_MS_MAX, 3 * durationMs) } = options;
  await using undo = new AsyncDisposableStack();
  const { url, servers } = await startServers(undo, folder, nodes);
  const control = undo.use(await connect(url, PATIENT));
  const database = undo.use(await connect(url));
  const bystander = undo.use(await Bystander.start(url));
  const mongodbUrl = `mongodb://${servers.map((each) => new URL(each.mongodbUrl).host).join()}`;
  const tally = new CallTally();
  const kind: Kind = OVERLOAD_KINDS[name];
  const workload = await kind.prepare({ url, mongodbUrl, database, control, tally, undo });
  const run: Run = { kind, workload, tally, pids: servers.map(({ pid }) => pid) };
  const firstTerm = await termOf(control, nodes);

  const peakPerS = await measurePeak(run, Math.min(PEAK_MS_MAX, durationMs / 4));
  const afterPerS = kind.recovery.loadShare * peakPerS;
  const loadCalls = (LOAD_FACTOR * peakPerS * durationMs + afterPerS * recoveryMsMax) / 1000;
  const seriesCalls = SERIES_CALLS * (SERIES_CALLS + 1 + recoveryMsMax / SERIES_PAUSE_MS);
  await supply(run, loadCalls + seriesCalls);
  const normalMs = await measureNormalSeries(run);

  tally.clearErrors();
  const bystanding = bystander.putFor(durationMs);
  const phase = await overload(run, LOAD_FACTOR * peakPerS, durationMs);
  const recoveryMs = await measureRecovery(run, { afterPerS, normalMs, recoveryMsMax });
  await tally.drain(recoveryMsMax);
  const unfinishedCalls = tally.pending;
  await checkEffects(run);
  return {
    peakPerS,
    successShare: phase.successPerS / peakPerS,
    ...phase,
    bystander: await bystanding,
    errors: tally.errors,
    unknownOutcomes: tally.unknownOutcomes,
    unfinishedCalls,
    terms: (await termOf(control, nodes)) - firstTerm + 1,
    recoveryMs,
  };
}

async function startServers(
  undo: AsyncDisposableStack,
  folder: string,
  nodes: 1 | 3,
): Promise<{ readonly url: string; readonly servers: readonly KvsServer[] }> {
  const servers: KvsServer[] = [];
  const launch = async (data: string, ...flags: readonly string[]): Promise<KvsServer> => {
    const server = await KvsServer.start(data, ...flags, "--mongodb-port", "0");
    undo.defer(() => server.kill());
    servers.push(server);
    return server;
  };
  const started = await (nodes === 1 ? launch(folder) : KvsCluster.start(folder, false, launch));
  return { url: started.url("app"), servers };
}

async function termOf(control: ConnectedDatabase, nodes: 1 | 3): Promise<number> {
  if (nodes === 1) return 1;
  await control.kv.get("leader"); // a deposed leader cannot serve it without learning of its successor
  return (await control.cluster().getClusterStatus()).term;
}

async function supply({ workload, pids }: Run, calls: number): Promise<void> {
  if (workload.supply === undefined) return;
  await workload.supply(Math.ceil(calls));
  await Promise.all(pids.map((pid) => untilIdle(pid)));
}

async function measurePeak(run: Run, durationMs: number): Promise<number> {
  const { kind, workload, tally } = run;
  const callsMax = workload.supply === undefined ? Infinity : PEAK_SUPPLY_PER_MS * durationMs;
  const rateWith = async (callers: number): Promise<number> => {
    await supply(run, callsMax);
    const startMs = performance.now();
    const isEnough = (started: number): boolean =>
      started >= callsMax || performance.now() - startMs >= durationMs;
    let successes = 0;
    await runCallersUntil(callers, isEnough, async (index) => {
      if (await tally.track((workload.callAndComplete ?? workload.call)(index))) successes++;
      tally.throwUnexpected();
    });
    return (1000 * successes) / (performance.now() - startMs);
  };
  await rateWith(kind.peakCallers[0]!); // warms up
  let peakPerS = 0;
  for (const callers of kind.peakCallers) peakPerS = Math.max(peakPerS, await rateWith(callers));
  if (peakPerS === 0) throw new RowFailure("a call must succeed in the closed loop, but none did");
  return peakPerS;
}

async function measureNormalSeries(run: Run): Promise<number> {
  const timesMs: number[] = [];
  while (timesMs.length < SERIES_CALLS) timesMs.push(await timeSeries(run));
  return Math.max(NORMAL_FACTOR * median(timesMs), SERIES_CALLS * run.kind.recovery.normalCallMs);
}

async function overload(run: Run, ratePerS: number, durationMs: number): Promise<OverloadPhase> {
  const { workload, tally, pids } = run;
  const serverMicros = (): number => pids.reduce((sum, pid) => sum + cpuMicrosOf(pid), 0);
  const before = { server: serverMicros(), generator: cpuMicrosOf(), applied: tally.applied };
  const successesBySecond = Array.from({ length: Math.ceil(durationMs / 1000) }, () => 0);
  const startMs = performance.now();
  const countSuccess = (): void => {
    const elapsedMs = performance.now() - startMs;
    if (elapsedMs < durationMs) successesBySecond[Math.floor(elapsedMs / 1000)]!++;
  };
  workload.onCompleted?.(countSuccess);
  const sent = await offerLoad(run, {
    ratePerS,
    isOver: () => performance.now() - startMs >= durationMs,
    ...(workload.onCompleted === undefined && { onSuccess: countSuccess }),
  });
  const elapsedS = (performance.now() - startMs) / 1000;
  return {
    sentPerS: sent / elapsedS,
    successPerS: (1000 * successesBySecond.reduce((sum, count) => sum + count)) / durationMs,
    successesBySecond,
    appliedPerS: (tally.applied - before.applied) / elapsedS,
    serverCpuMs: (serverMicros() - before.server) / 1000,
    generatorCpuMs: (cpuMicrosOf() - before.generator) / 1000,
  };
}

/** @returns How many calls were sent. */
async function offerLoad(
  { workload, tally }: Run,
  load: { ratePerS: number; isOver: () => boolean; onSuccess?: () => void },
): Promise<number> {
  let sent = 0;
  const onEnd = (hasSucceeded: boolean): void => {
    if (hasSucceeded) load.onSuccess?.();
  };
  const isOver = (): boolean => tally.hasUnexpectedError || load.isOver();
  await offerAtRate(load.ratePerS, isOver, (index) => {
    // The client would refuse this call. Creating its error would only slow the generator down.
    if (tally.pending >= PENDING_MAX) return;
    sent++;
    void tally.track(workload.call(index)).then(onEnd);
  });
  tally.throwUnexpected();
  return sent;
}

async function measureRecovery(
  run: Run,
  limits: { afterPerS: number; normalMs: number; recoveryMsMax: number },
): Promise<number> {
  const startMs = performance.now();
  let recoveryMs: number | undefined;
  const isOver = (): boolean =>
    recoveryMs !== undefined || performance.now() - startMs >= limits.recoveryMsMax;
  const probe = async (): Promise<void> => {
    while (!isOver()) {
      const elapsedMs = performance.now() - startMs;
      if ((await timeSeries(run)) <= limits.normalMs) recoveryMs = elapsedMs;
      else await sleep(SERIES_PAUSE_MS);
    }
  };
  // The probe is not awaited: a driver retries one transaction for up to two minutes.
  void probe();
  await offerLoad(run, { ratePerS: limits.afterPerS, isOver });
  return recoveryMs ?? limits.recoveryMsMax;
}

/** @returns The time of some calls in a row, or `Infinity` if one of them fails. */
async function timeSeries({ workload, tally }: Run): Promise<number> {
  const startMs = performance.now();
  for (let index = 0; index < SERIES_CALLS; index++) {
    if (!(await tally.track(workload.call(index)))) return Infinity;
  }
  return performance.now() - startMs;
}

async function checkEffects({ workload, tally }: Run): Promise<void> {
  const least = tally.applied;
  const effects = await workload.countEffects?.();
  tally.throwUnexpected();
  const most = tally.possiblyApplied + (workload.doubleCountsMax ?? 0);
  if (effects !== undefined && !(effects >= least && effects <= most)) {
    throw new RowFailure(`the data must show ${least} to ${most} writes, but shows ${effects}`);
  }
}
