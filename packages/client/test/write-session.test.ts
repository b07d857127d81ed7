import { createRandom } from "@kvs/env";
import { type FrameWriter, type NumberedWrite } from "@kvs/protocol";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type Channel } from "../src/channel.ts";
import { WriteSession } from "../src/write-session.ts";

const CHANNEL = {} as Channel;
const SPAN = 32_768;

async function openSession() {
  const { environment } = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  let lastId = 0;
  const session = new WriteSession(environment, {
    requestSession: async () => ++lastId,
    onOpened: () => {},
  });
  let last: NumberedWrite | undefined;
  const frame = { once: (number: NumberedWrite) => (last = number) } as unknown as FrameWriter;
  const write = (isSettled: boolean): { sequence: number; isSettled: boolean } => {
    const made = { sequence: 0, isSettled };
    session.writeNumber(frame, 0);
    session.track(made);
    return made;
  };
  const writeMany = async (count: number): Promise<void> => {
    for (let left = count; left > 0; left--) write(true);
    session.rotateIfNeeded(CHANNEL);
    await session.opening;
    write(true);
  };
  await session.open(CHANNEL);
  return { session, write, writeMany, last: () => last! };
}

test("writes change sessions behind one that stays unanswered, and a session is used again once it has none", async () => {
  const { session, write, writeMany, last } = await openSession();

  await writeMany(2 * SPAN);
  const first = write(false);
  await writeMany(SPAN - 1);
  expect(last()).toMatchObject({ session: 1, floor: first.sequence });

  await writeMany(0);
  expect(last()).toMatchObject({ session: 2, floor: last().sequence });

  const second = write(false);
  await writeMany(SPAN);
  expect(last().session).toBe(3);
  expect([first, second].map(({ sequence }) => session.idOf(sequence))).toEqual([1, 2]);

  second.isSettled = true;
  write(false);
  await writeMany(SPAN);
  expect(last()).toMatchObject({ session: 2, floor: last().sequence });
});

test("a write whose resting session has expired gets a session of its own, whose floor is not above it", async () => {
  const { session, write, writeMany, last } = await openSession();
  const waiting = write(false);
  await writeMany(SPAN);

  session.markExpired(1);
  await writeMany(0);

  expect([session.idOf(waiting.sequence), last().session]).toEqual([3, 2]);
});
