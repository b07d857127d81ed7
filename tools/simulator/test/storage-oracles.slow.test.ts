import { createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { AcknowledgementOracle } from "../src/scenarios/storage/acknowledgement-oracle.ts";
import { type CrashSubject } from "../src/scenarios/storage/crash-explorer.ts";
import { DiskOracle } from "../src/scenarios/storage/disk-oracle.ts";
import { LONG_SCRIPT } from "../src/scenarios/storage/long-script.ts";
import { MAIN } from "../src/scenarios/storage/modelled-store.ts";
import { SHORT_SCRIPT } from "../src/scenarios/storage/short-script.ts";
import { StoreModel } from "../src/scenarios/storage/store-model.ts";

/** Lives a script with both oracles looking on. */
async function watch(
  subject: CrashSubject,
): Promise<{ answers: readonly string[]; disk: readonly string[]; pages: number }> {
  const storage = new SimStorage({ random: createRandom(1) });
  const model = new StoreModel(MAIN);
  const world = new InstantWorld(storage, { answers: "in-turn" });
  const answers = new AcknowledgementOracle(model, subject.store);
  const disk = new DiskOracle({
    storage: () => storage,
    pagesPath: "store/pages.kvs",
    logPath: "store/log",
  });
  await world.run((environment) =>
    subject.run(disk.watch(environment), model, { onAcknowledged: () => answers.note(storage) }),
  );
  return {
    answers: await answers.violations(),
    disk: await disk.violations(),
    pages: disk.pagesWritten,
  };
}

let longLife: ReturnType<typeof watch> | undefined;
const watchLong = (): ReturnType<typeof watch> => (longLife ??= watch(LONG_SCRIPT));

test("at each answer the worst power cut leaves what was answered", async () => {
  expect((await watch(SHORT_SCRIPT)).answers).toEqual([]);
  expect((await watchLong()).answers).toEqual([]);
});

test("no page is written before its log, nor changes while it is written", async () => {
  const { disk, pages } = await watchLong();

  expect(disk).toEqual([]);
  expect(pages).toBeGreaterThan(200);
});
