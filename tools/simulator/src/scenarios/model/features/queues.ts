/** A job is added in a transaction with drawn writes, carries a document, and is finished with further drawn writes. */
import { isKvsError, within } from "@kvs/env/internal";
import { type Job } from "@kvs/protocol";
import type { Feature } from "../feature.ts";
import { judgeValue } from "../judges.ts";
import type { Turn } from "../turn.ts";
import { TTL_MS, drawHandle, ignoreLoss, workFenced } from "./leases.ts";
import { commit, inTransaction, work } from "./transactions.ts";

/** Without faults, a committed job starts within this time. */
const WAIT_MS = 3000;
/** The key of the jobs that are rolled back. */
const UNDONE = "undone";

export const queues: Feature = {
  name: "queues",
  steps: [{ name: "job", weight: 1, take: addAndFinish }],
};

async function addAndFinish(turn: Turn): Promise<void> {
  const { client, random, setup, subject, shared } = turn;
  const [name, key] = [`model-${setup.number}`, `job-${random.nextUint32()}`];
  const data = turn.drawFrom().documents.slice(-1);
  await inTransaction(turn, {}, async (tx) => {
    subject.note(() => `add ${key}`);
    const [queue, savepoint] = [tx.queue<unknown>(name), await tx.savepoint()];
    await queue.add(data, { key: UNDONE });
    await tx.rollbackTo(savepoint);
    const isAdded = await queue.add(data, { key });
    const state = await work(turn, tx);
    const answers = [isAdded, await queue.add("again", { key })];
    turn.broke("keys of jobs are unique", judgeValue(answers, [true, false]));
    await commit(turn, state, () => tx.commit());
  });

  const [started, ended] = [Promise.withResolvers<Job<unknown>>(), Promise.withResolvers<void>()];
  const onError = (error: unknown): void => {
    // The worker also reports the lost job that `ignoreLoss` accepts below.
    if (!isKvsError(error, "LEASE_LOST")) client.notes.refused(error);
  };
  const options = { ttlMs: TTL_MS, onError };
  const queue = drawHandle(turn).queue<unknown>(name);
  const worker = queue.work(options, async (job) => {
    if (job.key === UNDONE) turn.broke("a job that was rolled back never runs", "one does");
    if (job.key !== key) return; // a fault has cut its step short
    started.resolve(job);
    await ended.promise;
  });
  try {
    const job = await within(client.environment.clock, WAIT_MS, started.promise);
    if (job === undefined)
      return turn.broke("a committed job runs", shared.isCalm ? `${key} does not` : undefined);
    turn.broke("a job has its data", judgeValue(job.data, data));
    subject.note(() => `finish ${key}`);
    await workFenced(turn, job.finish).then(() => turn.reach("job"), ignoreLoss);
  } finally {
    ended.resolve();
    await worker.close();
  }
  await turn.readFamily();
}
