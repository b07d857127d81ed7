import { type Random, pick } from "@kvs/env/internal";
import { type DiskCall, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { MAIN, ModelledStore } from "./modelled-store.ts";
import { recover } from "./recover.ts";
import { range } from "./script.ts";
import { drawStoreKnobs } from "./store-knobs.ts";
import { type Allowance, StoreModel } from "./store-model.ts";

/** The probe of a load whose pages have made the page file longer. */
export const LOAD_EXTENDED = "txn.load-extended";

/** Rows and their length, for more pages than a small store has free: several extents of leaves, or long values. */
export const LONG_LOADS: readonly (readonly [rows: number, bytes: number])[] = [
  [280, 900],
  [60, 1500],
  [24, 9000],
];
/** Power cuts that are drawn among the syncs and durable writes of a load. */
const CUTS = 2;

/** What a power cut left, and which batches it may hold. */
interface Cut {
  readonly image: SimStorage;
  readonly allowed: Allowance;
}

/**
 * Loads a drawn store past the end of its file, and cuts the power on the way and at the answer. The workload of a seed
 * seldom loads so much.
 *
 * @returns What is wrong, and how many loads extended the file.
 */
export async function cutLoad(
  random: Random,
): Promise<{ readonly violations: string[]; readonly extended: number }> {
  const { store } = drawStoreKnobs(random.split("knobs"));
  const storage = new SimStorage({ random: random.split("disk") });
  const model = new StoreModel(MAIN);
  const cuts: Cut[] = [];
  let extended = 0;
  const probe = (name: string): void => void (extended += Number(name === LOAD_EXTENDED));
  const onCall = ({ operation }: DiskCall): undefined => {
    if (model.submitted === 0 || (operation !== "datasync" && operation !== "writeDurableAt"))
      return;
    cuts.push({ image: storage.sampleCrashImage(random), allowed: model.allowance() });
  };
  const world = new InstantWorld(storage, {
    disk: { onCall },
    hooks: { probe },
    answers: "in-turn",
  });
  const chosen = await world.run(async (environment) => {
    const open = await ModelledStore.open(environment, store, model);
    const [rows, bytes] = pick(random, LONG_LOADS);
    const planned = range(0, rows, bytes).toSorted((one, other) =>
      Buffer.compare(one.key, other.key),
    );
    await open.load(MAIN, planned);
    const atAnswer = { image: storage.worstCase(), allowed: model.allowance() };
    return [atAnswer, ...Array.from({ length: CUTS }, () => pick(random, cuts))];
  });
  const violations: string[] = [];
  for (const { image, allowed } of chosen) {
    await recover(image.clone(), model, { store, random, allowed }).catch((error: unknown) => {
      violations.push(`after a power cut in a long load: ${String(error)}`);
    });
  }
  return { violations, extended };
}
