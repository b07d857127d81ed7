import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { createRandom } from "@kvs/env";
import { FrameReader, RequestCode, requestKind } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Channel } from "../src/channel.ts";
import { PendingRequest } from "../src/pending-request.ts";
import { RequestFrames } from "../src/request-frames.ts";
import { WriteSession } from "../src/write-session.ts";

const PUT = requestKind(RequestCode.PUT)!;

interface Lane {
  readonly lane: RequestFrames;
  readonly session: WriteSession;
  /** Adds a request that has so many seconds left at 0 ms. */
  readonly add: (id: number, seconds: number, isNumbered: boolean) => void;
}

function newLane(): Lane {
  const { environment } = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  const session = new WriteSession(environment, {
    requestSession: () => Promise.resolve(4711),
    onOpened: () => undefined,
  });
  const lane = new RequestFrames(session);
  const add: Lane["add"] = (id, seconds, isNumbered) => {
    const deadlineMs = 1000 * seconds;
    lane.begin(PUT, 0, { id, timeoutMs: deadlineMs, isNumbered });
    lane.end();
    const settle = { resolve: () => undefined, reject: () => undefined };
    const parts = { kind: PUT, id, deadlineMs, read: () => undefined, lane, ...settle };
    lane.add(new PendingRequest<unknown>(parts), 0);
  };
  return { lane, session, add };
}

test("a write that was numbered before there was a session leaves with the session's id", async () => {
  const { lane, session, add } = newLane();

  add(1, 1, true);
  await session.open({} as Channel);
  add(2, 1, true);
  lane.finishFrame();

  const reader = new FrameReader(lane.take(0).bytes);
  for (const id of [1, 2]) {
    expect(reader.next()).toBe(true);
    expect(reader.uint()).toBe(1000);
    expect([reader.id, reader.uint(), reader.uint()]).toEqual([id, 0, 4711]);
  }
});

test("whether there must be a session is asked of the frame that leaves, not of one that was given up", () => {
  const { lane, add } = newLane();
  add(1, 1, false);
  lane.finishFrame();
  add(2, 10, true);
  lane.finishFrame();

  expect([lane.hasQueued(0), lane.needsSession]).toEqual([true, false]);
  expect([lane.hasQueued(5000), lane.needsSession]).toEqual([true, true]);
  expect(lane.hasQueued(10_000)).toBe(false);
});

test("a request whose deadline has passed is taken out of the frame that it waits in", () => {
  const { lane, add } = newLane();
  add(1, 1, false);
  add(2, 10, false);
  lane.finishFrame();

  expect(lane.hasQueued(5000)).toBe(true);
  const reader = new FrameReader(lane.take(5000).bytes);

  expect(reader.next()).toBe(true);
  expect(reader.id).toBe(2);
  expect(reader.next()).toBe(false);
});
