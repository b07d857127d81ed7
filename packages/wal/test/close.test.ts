import { createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { Wal } from "../src/index.ts";

test("a closed log makes no more segments for a request that nobody awaited", () =>
  new InstantWorld(new SimStorage({ random: createRandom(1) }), { answers: "in-turn" }).run(
    async (environment) => {
      const wal = await Wal.open(environment, { path: "log", segmentBytes: 4096 });
      const ensuring = wal.ensureSpace(100_000);

      await wal.close();
      const names = await environment.disk.list("log");
      await ensuring;
      await sleep(environment.clock, 1000);

      expect(await environment.disk.list("log")).toEqual(names);
    },
  ));
