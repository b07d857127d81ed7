import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Tally, compareStores, newTally } from "./compare-stores.ts";
import { type RuledCase, drawCase } from "./draw-case.ts";
import { type Store, openEmbedded, startServer } from "./stores.ts";

export interface HiddenRun {
  readonly seed: number;
  readonly cases: number;
  readonly callsOfCase: number;
  readonly isEmbedded: boolean;
  readonly hasShortcuts: boolean;
  /** Lets a test spoil each case, to see the run fail. */
  readonly change?: (drawn: RuledCase) => RuledCase;
}

/** Opens three stores, and compares them on drawn cases. */
export async function runHidden({
  seed,
  cases,
  callsOfCase,
  isEmbedded,
  hasShortcuts,
  change,
}: HiddenRun): Promise<Tally> {
  await using held = new AsyncDisposableStack();
  const [parent, tally, stores] = [
    mkdtempSync(join(tmpdir(), "kvs-hidden-")),
    newTally(),
    [] as Store[],
  ];
  held.defer(() => rmSync(parent, { recursive: true, force: true }));
  for (let at = 0; at < 3; at++)
    stores.push(
      await (isEmbedded ? openEmbedded : startServer)(held, {
        folder: join(parent, String(at)),
        hasShortcuts,
      }),
    );
  for (let number = 0; number < cases; number++) {
    const drawn = drawCase(seed, number, callsOfCase);
    await compareStores(stores, `case-${seed}-${number}`, change?.(drawn) ?? drawn, tally);
  }
  return tally;
}
