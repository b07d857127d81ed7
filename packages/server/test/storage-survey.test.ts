import { InstantWorld, SimStorage } from "@kvs/sim";
import { createRandom, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { type Accounts } from "../src/access/account-view.ts";
import { Meters } from "../src/tenants/meters.ts";
import { StorageSurvey } from "../src/tenants/storage-survey.ts";

test("an idle tenant is measured once more, when its stored answers are gone", () =>
  new InstantWorld(new SimStorage({ random: createRandom(1) }), { limitMs: 1e8 }).run(
    async ({ clock }) => {
      const measuredAtMinutes: number[] = [];
      const beganMs = clock.monotonicMs();
      const storageBytes = async (): Promise<number> =>
        measuredAtMinutes.push(Math.round((clock.monotonicMs() - beganMs) / 60_000));
      const accounts = {
        isLeading: true,
        tenants: new Map([["acme", { name: "acme", id: "1", quotas: {} }]]),
        usage: { ofTenants: new Map() },
        leaderEngine: () => ({ storageBytes }),
        commit: async () => true,
      };
      const survey = new StorageSurvey(clock, accounts as unknown as Accounts, new Meters());

      for (let minute = 0; minute < 300; minute++) {
        if (minute === 0 || minute === 30) survey.noteWrite("acme");
        await sleep(clock, 60_000);
        survey.sweep(clock.monotonicMs());
      }

      expect(measuredAtMinutes).toEqual([1, 31, 105]);
    },
  ));
