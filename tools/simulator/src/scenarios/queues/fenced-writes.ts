/**
 * Writes under one lease. Each has a key of its own and reads nothing, so only the fence can stop a former holder.
 *
 * 1. A token is greater than all that were given out before it was asked for, and is given out once.
 * 2. In the order of their commits, the tokens of writes never fall. No commit succeeds that was sent after a greater token was given out.
 * 3. A write is stored if it was answered, and is not if it was refused.
 * 4. After the faults, every process gets the lease, whoever has died with it.
 */
import { pick, sleep } from "@kvs/env/internal";
import { type Lease } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { tryLease } from "../model/features/leases.ts";
import { type Outcome, type Program, contradicts, noteRefusal, spendTime } from "./program.ts";

const NAME = "billing";
const PREFIX = "fenced-";

export class FencedWrites implements Workload {
  readonly weight = 1;
  readonly #tokens = new Set<number>();
  /** The keys whose commit was sent too late. */
  readonly #late = new Set<string>();
  /** By key. */
  readonly #outcomes = new Map<string, Outcome>();

  /** A client of the cluster tries once. It may live in the process of a node. */
  async step(client: ClusterClient): Promise<void> {
    const lease = await this.#acquire(client.notes, () => tryLease(client, NAME));
    await lease?.release();
  }

  /** Takes the lease again and again, until it has had it once after the faults: rule 4. */
  async compete(program: Program): Promise<void> {
    const { database, clock, random, notes, ttlMs } = program;
    for (let isDone = false; !isDone;) {
      await sleep(clock, random.below(ttlMs / 2));
      try {
        await using lease = await this.#acquire(notes, () => database.lease(NAME, { ttlMs }));
        for (let left = program.isBusy() ? 1 + random.below(10) : 1; left > 0; left--) {
          await spendTime(program);
          await this.#write(program, lease);
        }
        isDone = !program.isBusy();
      } catch (error) {
        noteRefusal(program, error, "lease-lost");
      }
    }
  }

  /** Rule 1. */
  async #acquire<Result extends Lease | undefined>(
    notes: Program["notes"],
    ask: () => Promise<Result>,
  ): Promise<Result> {
    const greatest = Math.max(...this.#tokens);
    const lease = await ask();
    notes.probe(lease === undefined ? "lease-refused" : "lease-acquired");
    if (lease === undefined) return lease;
    if (lease.token <= greatest || this.#tokens.has(lease.token))
      notes.broke("tokens only rise", `${lease.token} comes twice, or after ${greatest}`);
    this.#tokens.add(lease.token);
    return lease;
  }

  async #write(program: Program, lease: Lease): Promise<void> {
    const { random, notes } = program;
    const key = `${PREFIX}${this.#outcomes.size}`;
    const mode = pick(random, ["pessimistic", "optimistic"] as const);
    this.#outcomes.set(key, "unknown");
    try {
      await lease.transaction(
        async (tx) => {
          await (random.chance(0.3) ? tx.atCommit : tx).put(key, lease.token);
          await spendTime(program);
          if (Math.max(...this.#tokens) > lease.token) this.#late.add(key);
        },
        { mode },
      );
    } catch (error) {
      if (hadNoEffect(error)) this.#outcomes.set(key, "none");
      throw error;
    }
    this.#outcomes.set(key, "committed");
    notes.probe("fenced-write");
  }

  /** Rules 2 and 3. */
  async audit({ database }: ClusterClient): Promise<string[]> {
    const entries = await database.kv.scan<number>({ prefix: PREFIX }).toArray();
    const stored = new Map(entries.map((entry) => [entry.key, entry]));
    const problems: string[] = [];
    for (const [key, outcome] of this.#outcomes) {
      const entry = stored.get(key);
      if (contradicts(outcome, entry !== undefined))
        problems.push(`${key} is ${entry ? "stored" : "missing"}, with the outcome ${outcome}`);
      if (entry === undefined) continue;
      const isBehind = entries.some(
        ({ version, value }) => version < entry.version && value > entry.value,
      );
      if (isBehind || this.#late.has(key))
        problems.push(`${key} has the token ${entry.value}, but the lease had a greater one then`);
    }
    return problems;
  }
}
