import { sleep } from "@kvs/env";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { ReadIndexPacer } from "../../src/replication/read-index-pacer.ts";

const ANSWER_MS = 2;

/** A read comes every 0.1 ms for 100 ms. Returns how many questions were asked, and how many reads an earlier one answered. */
async function readSteadily(followerCount: number) {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.addHost("n1").environment;
  const counts = { asked: 0, answered: 0, reads: 0, stale: 0 };
  const pacer = new ReadIndexPacer(clock, async () => {
    const number = ++counts.asked;
    await sleep(clock, ANSWER_MS);
    counts.answered = number;
  });
  const read = async (): Promise<void> => {
    const askedBefore = counts.asked;
    await pacer.join(followerCount);
    counts.reads++;
    if (counts.answered <= askedBefore) counts.stale++;
  };
  for (let at = 0; at < 1000; at++) simulation.after(at / 10, () => void read());
  await simulation.run();
  return counts;
}

test.each([
  [2, 51],
  [99, 6],
])(
  "one of %i followers asks %i questions for 1,000 reads, none before its reads",
  async (count, asked) => {
    expect(await readSteadily(count)).toMatchObject({ asked, reads: 1000, stale: 0 });
  },
);

test("reads that wait behind a question fail with it, and later ones ask again", async () => {
  const { clock } = new Simulation({ seed: 1 }).addHost("n1").environment;
  const first = Promise.withResolvers<void>();
  const answers = [first.promise, Promise.resolve()];
  const pacer = new ReadIndexPacer(clock, () => answers.shift()!);
  const asked = pacer.join(2);
  await Promise.resolve();
  const waiting = pacer.join(2);

  first.reject("no leader");

  const failed = { status: "rejected", reason: "no leader" };
  expect(await Promise.allSettled([asked, waiting])).toEqual([failed, failed]);
  await pacer.join(2);
  expect(answers).toEqual([]);
});
