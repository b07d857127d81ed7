/**
 * How many requests succeed in time while one node after the other is down, paused, cut off or exchanged.
 *
 * One client makes a request every 10 ms, whether or not earlier ones are answered: puts and linearizable gets in
 * turn. Availability is the share of them that succeed within a second of the moment when they were due.
 */
import { setTimeout as wait } from "node:timers/promises";
import { type ConnectedDatabase } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { Fleet, NODES, type NodeName, PATIENCE_MS, WITNESS } from "../cluster/fleet.ts";
import { type Scenario, type ScenarioContext } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";

const AVAILABILITY_MIN = 0.999;
const IN_TIME_MS = 1000;
/** For comparison, requests are also counted that take longer than this. */
const PROMPT_MS = 100;
const REQUEST_EVERY_MS = 10;
const REQUEST_TIMEOUT_MS = 10_000;
const KEYS = 100;
/** A node is away for the first half of a round, and comes back in the second. */
const ROUND_MS = 20_000;
const POLL_MS = 100;
const CLIENT = "c1";

interface Absence {
  readonly name: string;
  begin(fleet: Fleet, node: NodeName): Promise<void> | void;
  /** Whether an empty node joins in its place. */
  readonly isForGood?: boolean;
}

/** Four kinds and three nodes, each in turn: twelve rounds have every pair. */
const ABSENCES: readonly Absence[] = [
  { name: "down", begin: (fleet, node) => fleet.kill(node) },
  { name: "paused", begin: (fleet, node) => fleet.pause(node) },
  {
    name: "cut off",
    begin: ({ wires }, node) => {
      for (const other of [...NODES, CLIENT].filter((each) => each !== node)) {
        wires.silence(node, other);
        wires.silence(other, node);
      }
    },
  },
  { name: "exchanged", begin: (fleet, node) => fleet.kill(node), isForGood: true },
];

export const availability: Scenario = {
  name: "availability",
  description: "the share of requests served within 1 s while nodes are away in turn; an hour",
  rounds: 3_600_000 / ROUND_MS,
  isOnlyByName: true,
  run: async (context) => {
    const { sandbox, mutants } = context;
    const fleet = await Fleet.found(sandbox, { mutants, hasLeases: false });
    try {
      return await measure(fleet, context);
    } finally {
      fleet.close();
    }
  },
};

async function measure(fleet: Fleet, context: ScenarioContext): Promise<Tally> {
  const tally = emptyTally();
  await using operator = await fleet.connect(fleet.worldOf(WITNESS), "app", PATIENCE_MS);
  await using database = await fleet.connect(fleet.worldOf(CLIENT), "app", REQUEST_TIMEOUT_MS);
  await database.kv.put("first", true); // the cluster has begun
  const load = new SteadyLoad(database, tally);
  try {
    while (tally.violations.length === 0 && context.wantsMore(tally.rounds)) {
      const absence = ABSENCES[tally.rounds % ABSENCES.length]!;
      const node = NODES[tally.rounds % NODES.length]!;
      const what = `${(await fleet.findLeader()) === node ? "leader" : "follower"} ${absence.name}`;
      const roundEnd = wait(ROUND_MS);
      await absence.begin(fleet, node);
      await wait(ROUND_MS / 2);
      if (absence.isForGood === true) {
        await fleet.exchange(node, (await operator.cluster().addNode({ name: node })).token);
      }
      await fleet.mend();
      if (!(await untilWhole(fleet))) tally.violations.push(`${what}: ${node} does not catch up`);
      await roundEnd;
      tally.rounds++;
      tally.violations.push(...fleet.violations);
      note(tally, what);
      context.progress(`${what}: the slowest request took ${load.takeSlowestMs()} ms`);
    }
  } finally {
    await load.stop();
  }
  if (tally.violations.length === 0) tally.violations.push(...(await fleet.verify()));
  const { requests = 0, "not in time": missed = 0 } = tally.counts;
  const share = 1 - missed / requests;
  const figure = `${(100 * share).toFixed(3)} % of the requests succeed within ${IN_TIME_MS} ms`;
  context.progress(figure);
  if (share < AVAILABILITY_MIN) tally.violations.push(`only ${figure}`);
  return tally;
}

/** Waits until three nodes vote, and have what was committed at the look before. @returns Whether it came to that. */
async function untilWhole(fleet: Fleet): Promise<boolean> {
  const endMs = performance.now() + PATIENCE_MS;
  let wanted = Infinity;
  while (performance.now() < endMs) {
    const leader = (await fleet.statuses()).find(({ role }) => role === "leader");
    const isWhole = leader?.members.every(
      ({ role, matchIndex = 0 }) => role === "voter" && matchIndex >= wanted,
    );
    if (isWhole === true && leader?.members.length === NODES.length) return true;
    wanted = leader?.commitIndex ?? Infinity;
    await wait(POLL_MS);
  }
  return false;
}

/** Makes requests at a fixed rate, and counts them. */
class SteadyLoad {
  readonly #database: ConnectedDatabase;
  readonly #tally: Tally;
  /** By key: the greatest value whose put was answered. */
  readonly #acknowledged = new Map<number, number>();
  readonly #open = new Set<Promise<void>>();
  readonly #work: Promise<void>;
  #slowestMs = 0;
  #isStopped = false;

  constructor(database: ConnectedDatabase, tally: Tally) {
    this.#database = database;
    this.#tally = tally;
    this.#work = this.#run();
  }

  /** The longest time that a request took since the last call. */
  takeSlowestMs(): number {
    const slowestMs = Math.round(this.#slowestMs);
    this.#slowestMs = 0;
    return slowestMs;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#work;
    await Promise.all(this.#open);
  }

  async #run(): Promise<void> {
    const beginMs = performance.now();
    for (let number = 0; !this.#isStopped; number++) {
      const dueMs = beginMs + number * REQUEST_EVERY_MS;
      const earlyMs = dueMs - performance.now();
      if (earlyMs > 0) await wait(earlyMs);
      const counted = this.#count(number, dueMs).finally(() => this.#open.delete(counted));
      this.#open.add(counted);
    }
  }

  async #count(number: number, dueMs: number): Promise<void> {
    const tally = this.#tally;
    let isAnswered = true;
    try {
      await this.#request(number);
      tally.acknowledged++;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      isAnswered = false;
      note(tally, error.code);
    }
    const tookMs = performance.now() - dueMs;
    this.#slowestMs = Math.max(this.#slowestMs, tookMs);
    note(tally, "requests");
    note(tally, "not in time", Number(!isAnswered || tookMs > IN_TIME_MS));
    note(tally, `over ${PROMPT_MS} ms`, Number(tookMs > PROMPT_MS));
  }

  /** A get reads the key of the put before the last, which is answered by now unless something is wrong. */
  async #request(number: number): Promise<void> {
    const { kv } = this.#database;
    const isPut = number % 2 === 0;
    const key = (Math.floor(number / 2) + (isPut ? 1 : 0)) % KEYS;
    const least = this.#acknowledged.get(key) ?? -1;
    if (isPut) {
      await kv.put(key, number);
      this.#acknowledged.set(key, Math.max(least, number));
      return;
    }
    const found = (await kv.get<number>(key)) ?? -1;
    if (found < least)
      this.#tally.violations.push(`key ${key} has ${found} after a put of ${least}`);
  }
}
