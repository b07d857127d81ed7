import { type Clock, createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { CopiedChunks } from "../../src/engine/local-database.ts";
import { newStorage, withDatabase } from "../fixture.ts";

function withClock(body: (clock: Clock) => Promise<void>): Promise<void> {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  return world.run(({ clock }) => body(clock));
}

test("a copy whose next piece takes long says that there is none yet, and goes on", () =>
  withClock(async (clock) => {
    async function* copy(): AsyncGenerator<Uint8Array> {
      await sleep(clock, 2500);
      yield Uint8Array.of(1, 2);
      yield Uint8Array.of(3);
    }
    const pieces = new CopiedChunks(clock, copy());

    const steps: (readonly Uint8Array[])[] = [];
    for (let isEnd = false; !isEnd;) {
      const step = await pieces.next();
      steps.push(step.items);
      isEnd = step.isEnd;
    }

    expect(steps).toEqual([[], [], [Uint8Array.of(1, 2)], [Uint8Array.of(3)], []]);
  }));

test("a copy is given up also while a piece is being made", () =>
  withClock(async (clock) => {
    let isOver = false;
    async function* copy(): AsyncGenerator<Uint8Array> {
      try {
        await sleep(clock, 3000);
        yield Uint8Array.of(1);
      } finally {
        isOver = true;
      }
    }
    const pieces = new CopiedChunks(clock, copy());
    expect((await pieces.next()).isEnd).toBe(false);

    await pieces.close();

    expect(isOver).toBe(true);
  }));

test.each([3_600_000, new Map([["mode", "on"]])])(
  "setChangeRetention refuses %o in place of its options",
  (given) =>
    withDatabase(newStorage(), async (db) => {
      await expect(db.setChangeRetention(given as never)).rejects.toMatchObject({
        code: "BAD_OPTION",
      });
    }),
);
