import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { createRandom, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { Meters } from "../src/tenants/meters.ts";
import { StorageSurvey } from "../src/tenants/storage-survey.ts";

/**
 * Sweeps once a minute, for five hours. Returns the minutes in which the tenant "acme" was measured.
 *
 * @param others The tenants before it. Measuring one of them takes a whole round.
 */
function measuredMinutes(
  writesAt: readonly number[],
  leadsAt: (minute: number) => boolean,
  others: readonly string[] = [],
): Promise<number[]> {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }), { limitMs: 1e8 });
  return world.run(async ({ clock }) => {
    const minutes: number[] = [];
    const beganMs = clock.monotonicMs();
    const storageBytes = async (name: string): Promise<number> => {
      if (name === "acme") minutes.push(Math.round((clock.monotonicMs() - beganMs) / 60_000));
      else await sleep(clock, 200);
      return 0;
    };
    const accounts = {
      isLeading: true,
      tenants: new Map(
        [...others, "acme"].map((name) => [
          name,
          { name, id: name, quotas: {}, state: "active" as const, createdAtMs: 0, afterVersion: 0 },
        ]),
      ),
      usage: { ofTenants: new Map(), reports: new Map(), timeMs: 0 },
      leaderEngine: () => ({ storageBytes }),
      commit: async () => true,
    };
    const survey = new StorageSurvey(clock, accounts, new Meters());

    for (let minute = 0; minute < 300; minute++) {
      if (writesAt.includes(minute)) survey.noteWrite("acme");
      await sleep(clock, 60_000);
      accounts.isLeading = leadsAt(minute + 1);
      survey.sweep(clock.monotonicMs());
    }
    return minutes;
  });
}

test("an idle tenant is measured once more, when its stored answers are gone", async () => {
  expect(await measuredMinutes([0, 30], () => true)).toEqual([1, 31, 105]);
});

test("a new leader measures an idle tenant when the answers of the earlier leader are gone", async () => {
  expect(await measuredMinutes([], (minute) => minute >= 10)).toEqual([85]);
});

test("a node that leads again waits for the answers that another has stored meanwhile", async () => {
  expect(await measuredMinutes([0], (minute) => minute < 10 || minute >= 60)).toEqual([1, 135]);
});

test("a write of a tenant that waits for its last measurement earns it another", async () => {
  expect(await measuredMinutes([76], () => true, ["slow"])).toEqual([77, 151]);
});
