import { expect, test } from "vitest";
import { GetRounds } from "../../src/replication/get-rounds.ts";

/** A state whose only key has the applied index as its version. */
function leader(valueBytes = 1) {
  const state = { index: 5 as number | undefined, version: 5, reads: 0 };
  const deferred: (() => void)[] = [];
  const rounds = new GetRounds({
    budget: { defer: (action) => void deferred.push(action) },
    currentIndex: () => state.index,
    translateError: (error) => `explained ${String(error)}`,
  });
  const get = () => {
    state.reads++;
    return { value: new Uint8Array(valueBytes), version: state.version };
  };
  const ask = (count: number) => {
    const confirmation = Promise.withResolvers<number>();
    const gets = Array.from({ length: count }, () => rounds.add(confirmation.promise, get));
    const versions = Promise.all(gets).then((all) => all.map((found) => found!.version));
    return { ...confirmation, versions };
  };
  const endTurn = () => {
    for (const action of deferred.splice(0)) action();
  };
  return { state, rounds, ask, endTurn };
}

test("keys are read while the confirmation is under way, and only once", async () => {
  const { state, ask, endTurn } = leader();
  const round = ask(3);
  endTurn();
  expect(state.reads).toBe(3);

  state.version = 6;
  round.resolve(5);

  expect(await round.versions).toEqual([5, 5, 5]);
  expect(state.reads).toBe(3);
});

test("what was read before the read index was applied is read again", async () => {
  const { state, ask, endTurn } = leader();
  const round = ask(2);
  endTurn();

  state.version = 6;
  round.resolve(6);

  expect(await round.versions).toEqual([6, 6]);
});

test("what was read ahead is not told if the confirmation fails", async () => {
  const { state, ask, endTurn } = leader();
  const failing = ask(2);
  endTurn();

  failing.reject("deposed");

  await expect(failing.versions).rejects.toBe("deposed");
  ask(1);
  endTurn();
  expect(state.reads).toBe(3);
});

test("nothing is read ahead by a state that is behind, or while another round waits", async () => {
  const { state, ask, endTurn } = leader();
  state.index = undefined;
  const first = ask(1);
  endTurn();
  state.index = 5;
  const second = ask(1);
  endTurn();
  expect(state.reads).toBe(0);

  first.resolve(5);
  second.resolve(5);

  expect([await first.versions, await second.versions]).toEqual([[5], [5]]);
});

test.each([
  [1, 64],
  [100 << 10, 3],
])("of values of %i bytes, %i are read ahead and the others afterwards", async (bytes, count) => {
  const { state, ask, endTurn } = leader(bytes);
  const round = ask(100);
  endTurn();

  state.version = 6;
  round.resolve(5);

  expect(await round.versions).toEqual(
    Array.from({ length: 100 }, (_, at) => (at < count ? 5 : 6)),
  );
});

test("a get that fails is explained after the confirmation, and ends the reading ahead", async () => {
  const { rounds, endTurn } = leader();
  const { promise, resolve } = Promise.withResolvers<number>();
  const events: string[] = [];
  const failing = [
    rounds.add(promise, () => {
      throw new Error("closed");
    }),
    rounds.add(promise, () => {
      events.push("second read");
      return Promise.reject(new Error("damaged"));
    }),
  ];
  endTurn();
  await Promise.resolve();

  events.push("confirmed");
  resolve(5);

  expect(await Promise.allSettled(failing)).toEqual([
    { status: "rejected", reason: "explained Error: closed" },
    { status: "rejected", reason: "explained Error: damaged" },
  ]);
  expect(events).toEqual(["confirmed", "second read"]);
});
