/** Transactions of every level and mode: their own writes, savepoints, rollbacks, two-phase commits, snapshots and conflicts. */
import { isKvsError, pick, sleep } from "@kvs/env/internal";
import { type Transaction } from "@kvs/protocol";
import { drawTransaction } from "../../documents/workloads/collections.ts";
import type { Feature } from "../feature.ts";
import { PREPARED } from "../settle.ts";
import type { State } from "../state.ts";
import { hasChanged } from "../timeline.ts";
import type { Source, Turn } from "../turn.ts";

/** How long a prepared transaction waits for its decision at most: longer than a build or a packing takes. */
const PREPARED_MS = 60;

type Options = Parameters<Turn["client"]["database"]["begin"]>[0] & object;

/** Runs a body, and rolls back unless the body has ended the transaction. */
export async function inTransaction(
  turn: Turn,
  given: Options,
  body: (tx: Transaction) => Promise<void>,
): Promise<void> {
  const { deadlineMs: _deadlineMs, ...drawn } = drawTransaction(turn.client);
  const options = { ...drawn, ...given };
  turn.subject.note(() => `begin ${JSON.stringify(options)}`);
  const tx = await turn.client.database.begin(options);
  try {
    await body(tx);
  } finally {
    await tx.rollback().catch((error: unknown) => turn.client.notes.refused(error));
  }
}

/** Writes, savepoints and reads in a drawn order. Reads outside the transaction see none of it. @returns Its last state. */
export async function work(turn: Turn, within: Transaction): Promise<State> {
  const { random, subject } = turn;
  let { state } = subject.timeline;
  const savepoints: {
    readonly mark: Awaited<ReturnType<Transaction["savepoint"]>>;
    readonly state: State;
  }[] = [];
  for (let left = 1 + random.below(4); left > 0; left--) {
    if (random.chance(0.4)) {
      subject.note(() => "savepoint");
      savepoints.push({ mark: await within.savepoint(), state });
    }
    state = await turn.writeWithin(within, state);
    await turn.client.pause();
    if (random.chance(0.6))
      await turn.readFamily({ where: "in a transaction", within, states: [state] });
    if (random.chance(0.15)) await readAgain(turn, turn.present);
    if (savepoints.length === 0 || random.chance(0.5)) continue;
    savepoints.length = 1 + random.below(savepoints.length);
    const { length } = savepoints;
    subject.note(() => `roll back to savepoint ${length}`);
    await within.rollbackTo(savepoints.at(-1)!.mark);
    ({ state } = savepoints.at(-1)!);
    const source = { where: "after a rollback to a savepoint", within, states: [state] };
    // Sometimes the next write comes first, and takes the place of the one that was undone.
    if (random.chance(0.7))
      await (random.chance(0.5) ? readAgain(turn, source) : turn.readFamily(source));
  }
  return state;
}

/** The latest read, whose answer a cache may still hold, in another state. */
async function readAgain(turn: Turn, source: Source): Promise<void> {
  const kinds = turn.setup.features.flatMap(({ reads = [] }) => reads);
  const read = turn.shared.recent.findLast(({ kind }) => kinds.includes(kind));
  if (read !== undefined) await turn.read(source, read);
  await turn.readUnreached(source);
}

/** Notes the version of a commit in the timeline and in the keys that it has written. */
export async function commit(
  turn: Turn,
  state: State,
  send: () => Promise<{ version: number }>,
  isInOneCall = true,
): Promise<void> {
  const { timeline } = turn.subject;
  const before = timeline.state;
  let version = 0;
  // A failure between the prepare and the decision says nothing of the effect, so two states keep the subject pending.
  const states = isInOneCall ? [state] : [before, state];
  const moment = await turn.commit(states, async () => (({ version } = await send()), true));
  for (const [name, row] of state.keys) if (before.keys.get(name) !== row) row.version = version;
  // A transaction without writes returns the version that it read, which may be that of the previous moment.
  if (!hasChanged(before, state)) return;
  if (version > moment!.after) timeline.pin(moment!, version);
  else turn.broke("versions rise", `a commit has ${version}, after one at ${moment!.after}`);
}

export async function commitOrRollBack(turn: Turn): Promise<void> {
  const isCommit = turn.random.chance(0.7);
  await inTransaction(turn, {}, async (tx) => {
    const state = await work(turn, tx);
    turn.subject.note(() => (isCommit ? "commit" : "rollback"));
    if (isCommit) await commit(turn, state, () => tx.commit());
  });
  turn.reach(isCommit ? "transaction" : "rollback");
  await readAgain(turn, turn.present);
}

/** Its rows are committed after those of later writes, perhaps by another leader. */
async function prepare(turn: Turn): Promise<void> {
  const { client, random, subject } = turn;
  const decision = pick(random, ["commit", "commit", "rollback"] as const);
  const id = `${PREPARED[decision]}${turn.setup.number}-${random.nextUint32()}`;
  await inTransaction(turn, {}, async (tx) => {
    const state = await work(turn, tx);
    subject.note(() => `prepare ${id}`);
    const decide = async (): Promise<{ version: number }> => {
      await tx.prepare(id);
      await sleep(client.environment.clock, random.below(PREPARED_MS));
      if (decision === "commit") return client.database.commitPrepared(id);
      return client.database.rollbackPrepared(id).then(() => ({ version: 0 }));
    };
    await commit(turn, decision === "commit" ? state : subject.timeline.state, decide, false);
  });
  turn.reach("prepared transaction");
  await readAgain(turn, turn.present);
}

/** A snapshot stays as it was while writes, packers and builds go on. */
async function readOldSnapshot(turn: Turn): Promise<void> {
  const { random, client } = turn;
  const options = {
    isolation: pick(random, ["snapshot", "serializable"] as const),
    readOnly: true,
  };
  await inTransaction(turn, options, async (within) => {
    const source = { where: "in an old snapshot", within, states: turn.present.states };
    await within.get("model-snapshot");
    for (let left = 1 + random.below(3); left > 0; left--) {
      await turn.write();
      await sleep(client.environment.clock, pick(random, [0, 0, 30, 120]));
      if (random.chance(0.5)) await turn.readFamily();
      await (random.chance(0.5) ? readAgain(turn, source) : turn.readFamily(source));
    }
  });
  turn.reach("old snapshot");
}

/** A serializable transaction cannot commit once another write has made the answer of one of its reads wrong. */
async function provokeConflict(turn: Turn): Promise<void> {
  const { random, subject, client } = turn;
  await inTransaction(turn, { isolation: "serializable" }, async (within) => {
    const source = { where: "in a transaction", within, states: turn.present.states };
    const read = turn.drawRead(turn.drawFrom(), source.where);
    const result = await turn.read(source, read);
    if (result === undefined) return;
    const problemNow = (): string | undefined =>
      read.kind.judge(result.answer, read.request, {
        ...turn.viewOf(subject.timeline.state),
        hasStatistics: false,
      });
    // The writes stop at the first that changes the answer, so that this one alone has to cause the conflict.
    for (let left = 5; left > 0 && problemNow() === undefined; left--) await turn.write();
    if (problemNow() === undefined) return;
    await sleep(client.environment.clock, pick(random, [0, 0, 150]));
    try {
      await within.put(`model-skew-${turn.setup.number}`, 0);
      await within.commit();
      turn.broke(
        "a serializable transaction reads what is current",
        `it commits, although its ${read.kind.name} ${problemNow()}`,
      );
    } catch (error) {
      if (!isKvsError(error, "TXN_CONFLICT")) throw error;
      turn.reach("conflict");
    }
  });
}

export const transactions: Feature = {
  name: "transactions",
  steps: [
    { name: "transaction", weight: 9, take: commitOrRollBack },
    { name: "prepared transaction", weight: 1, isServerWide: true, take: prepare },
    { name: "old snapshot", weight: 2, take: readOldSnapshot },
    { name: "conflict", weight: 4, take: provokeConflict },
  ],
};
