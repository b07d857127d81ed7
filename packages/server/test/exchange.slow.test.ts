import { encodeDocument } from "@kvs/codec";
import {
  AssertionFailure,
  type Clock,
  KvsError,
  MemoryBudget,
  sleep as sleepBy,
} from "@kvs/env/internal";
import { type HostedDatabase, OperationCode, RequestCode } from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { EngineDatabases } from "../src/testing/engine-databases.ts";
import { type Message } from "./peer.ts";
import { type WorldOptions, keyOf, withServer } from "./world.ts";

const value = encodeDocument({ a: 1 });

function puts(count: number, remainingMs = 60_000): Message[] {
  return Array.from({ length: count }, (_, at) => [
    at + 1,
    RequestCode.PUT,
    remainingMs,
    keyOf(`k${at}`),
    value,
  ]);
}

test("what one frame asks for is answered in one frame", async () => {
  await withServer({ knobs: { buggify: false } }, async ({ peer }) => {
    const client = await peer();
    const before = client.frameCount;

    client.send(
      ...Array.from({ length: 50 }, (_, at): Message => [
        at + 1,
        RequestCode.GET,
        1000,
        keyOf("a"),
      ]),
    );
    await client.answerTo(50);

    expect(client.frameCount - before).toBe(1);
  });
});

test("answers leave with that of the last request under way, before the turn ends", async () => {
  const done = Promise.withResolvers<void>();
  const change: WorldOptions["change"] = (database) => {
    database.checkpoint = () => done.promise;
  };
  await withServer({ knobs: { buggify: false }, change }, async ({ peer, metric, sleep }) => {
    const client = await peer();
    client.send([1, RequestCode.CHECKPOINT, 60_000], [2, RequestCode.CHECKPOINT, 60_000]);
    await sleep(1000);
    const before = metric("kvs_frames_sent_total");

    done.resolve();
    for (let step = 0; step < 100; step++) await done.promise; // promises settle, and the turn goes on

    expect(metric("kvs_frames_sent_total") - before).toBe(1);
    await client.answerTo(2);
    expect(metric("kvs_frames_sent_total") - before).toBe(1);
  });
});

test("a long frame is handled over several turns, and others come between", async () => {
  await withServer({ knobs: { buggify: false } }, async ({ peer, simulation }) => {
    simulation.network.configure({ delayMeanMs: 0 });
    const [client, other] = [await peer(), await peer()];
    await client.fields(RequestCode.PUT, keyOf("a"), value);
    const before = client.frameCount;

    client.send(
      ...Array.from({ length: 4000 }, (_, at): Message => [
        at + 1,
        RequestCode.GET,
        60_000,
        keyOf("a"),
      ]),
    );
    expect(await other.fields(RequestCode.PING)).toEqual([]);
    await client.answerTo(4000);

    expect(client.frameCount - before).toBe(4);
    expect(new Set(client.answers.map(([id]) => id)).size).toBe(4000); // that of the HELLO among them
  });
});

test("the first request of a long frame counts towards the budget of its turn", async () => {
  let workedMs = 0;
  const events: string[] = [];
  let serverClock: Clock;
  const authorize = (): boolean => {
    workedMs += 10;
    events.push("request");
    serverClock.defer(() => events.push("turn"));
    return true;
  };
  const change: WorldOptions["change"] = (_database, { clock }) => {
    const nowMs = clock.monotonicMs.bind(clock);
    vi.spyOn(clock, "monotonicMs").mockImplementation(() => nowMs() + workedMs);
    serverClock = clock;
  };
  await withServer(
    { knobs: { buggify: false }, server: { authorize }, change },
    async ({ peer }) => {
      const client = await peer();
      const long = encodeDocument("x".repeat(10_000));

      client.send(
        [1, RequestCode.PUT, 60_000, keyOf("a"), long],
        [2, RequestCode.PUT, 60_000, keyOf("b"), long],
      );
      await Promise.all([client.answerTo(1), client.answerTo(2)]);

      expect(events).toEqual(["request", "turn", "request", "turn"]);
    },
  );
});

test("a connection beyond its limit is not read until there is room; nothing is refused", async () => {
  const limits = { connectionRequestsMax: 4 };
  await withServer({ server: { limits }, memory: { commitMs: 20 } }, async (world) => {
    const client = await world.peer();
    const other = await world.peer();

    client.send(...puts(40));
    await world.sleep(5);
    expect(world.metric("kvs_requests_waiting")).toBe(4);
    expect(await other.fields(RequestCode.PING)).toEqual([]);
    await client.answerTo(40);

    expect(client.answers.filter(([id, status]) => Number(id) <= 40 && status === 0)).toHaveLength(
      41 - 1,
    );
    expect(world.metric("kvs_pauses_total")).toBeGreaterThan(0);
    expect(world.metric("kvs_requests_waiting")).toBe(0);
  });
});

test("many frames at once wait for one another; each request is answered once", async () => {
  const limits = { connectionRequestsMax: 4 };
  await withServer({ server: { limits }, memory: { commitMs: 2 } }, async (world) => {
    const client = await world.peer();
    const before = client.answers.length;

    for (let frame = 0; frame < 60; frame++) {
      client.send(
        ...puts(10).map(([id, ...rest]): Message => [1000 + frame * 10 + Number(id), ...rest]),
      );
    }
    for (let id = 1001; id <= 1600; id++) await client.answerTo(id);

    expect(client.answers.length - before).toBe(600);
    expect(world.storage.commitCount).toBe(600);
  });
});

test("beyond the bytes of a connection it is not read either", async () => {
  const limits = { connectionBytesMax: 100 };
  await withServer({ server: { limits }, memory: { commitMs: 20 } }, async (world) => {
    const client = await world.peer();

    client.send(...puts(40));
    await world.sleep(5);

    expect(world.metric("kvs_requests_waiting")).toBeLessThan(10);
    await client.answerTo(40);
  });
});

test("beyond what the server holds in all, requests are refused: OVERLOADED, nothing happened", async () => {
  const limits = { requestsMax: 3 };
  await withServer({ server: { limits }, memory: { commitMs: 20 } }, async (world) => {
    const [client, other] = [await world.peer(), await world.peer()];

    client.send(...puts(5));
    await world.sleep(5);
    const refused = await other.ask(RequestCode.GET, keyOf("a"));
    expect(await other.fields(RequestCode.PING)).toEqual([]);
    expect((await world.server.health()).checks.network).toBe("warn");
    await client.answerTo(3);

    expect(
      client.answers.filter(([, status]) => status === 1).map(([id, , code]) => [id, code]),
    ).toEqual([
      [4, "OVERLOADED"],
      [5, "OVERLOADED"],
    ]);
    expect([refused[2], refused[4], refused[5]]).toEqual(["OVERLOADED", true, 0]);
    expect(world.storage.commitCount).toBe(3);
    expect(await other.fields(RequestCode.GET, keyOf("k3"))).toEqual([null, 0, null]);
  });
});

test("a write at its deadline is answered with outcome unknown, a read with none", async () => {
  const change: WorldOptions["change"] = (database, { clock }) => {
    database.checkpoint = () => sleepBy(clock, 5000);
  };
  await withServer({ memory: { commitMs: 5000 }, change }, async (world) => {
    const client = await world.peer();

    client.send(...puts(1, 300), [2, RequestCode.CHECKPOINT, 300]);
    const write = await client.answerTo(1);
    const read = await client.answerTo(2);
    expect([write[2], write[5]]).toEqual(["DEADLINE_EXCEEDED", 2]);
    expect([read[2], read[5]]).toEqual(["DEADLINE_EXCEEDED", 0]);

    await world.sleep(6000);
    expect(world.storage.commitCount).toBe(1); // it happened all the same
    expect(client.answers.filter(([id]) => id === 1)).toHaveLength(1);
  });
});

test("a request that had to wait past its deadline does not begin", async () => {
  const limits = { connectionRequestsMax: 1 };
  await withServer({ server: { limits }, memory: { commitMs: 500 } }, async (world) => {
    const client = await world.peer();

    client.send(...puts(1), [2, RequestCode.PUT, 100, keyOf("late"), value]);
    const late = await client.answerTo(2);

    expect([late[2], late[5]]).toEqual(["DEADLINE_EXCEEDED", 0]);
    await world.sleep(2000);
    expect(world.storage.commitCount).toBe(1);
  });
});

test("a client that does not read is paused, then hung up on; others are served", async () => {
  const big = encodeDocument(new Uint8Array(1 << 20));
  await withServer({ budget: new MemoryBudget(16 << 20) }, async (world) => {
    const [slow, other] = [await world.peer(), await world.peer()];
    await other.fields(RequestCode.PUT, keyOf("big"), big);
    await other.fields(RequestCode.PUT, keyOf("small"), value);

    slow.connection.pause();
    slow.send(
      ...Array.from({ length: 100 }, (_, at): Message => [
        at + 1,
        RequestCode.GET,
        60_000,
        keyOf("big"),
      ]),
    );
    await world.sleep(5000);
    // The answers that memory has room for wait, not a hundred.
    expect(world.metric("kvs_bytes_sent_total")).toBeLessThan(20 << 20);
    expect((await other.fields(RequestCode.GET, keyOf("small")))[0]).toEqual(value);
    await world.sleep(40_000);

    expect(world.server.connectionCount).toBe(1);
    expect(world.metric("kvs_requests_waiting")).toBe(0);
    expect(await slow.ending()).toBeUndefined(); // there was no room for a goodbye
  });
});

/** Asks for the value `big` so many times. */
function getsOfBig(count: number): Message[] {
  return Array.from({ length: count }, (_, at) => [at + 1, RequestCode.GET, 600_000, keyOf("big")]);
}

test("a client that reads slowly does not hold up the long reads of others", async () => {
  const big = encodeDocument(new Uint8Array(200_000));
  const budget = new MemoryBudget(4 << 20);
  await withServer({ budget }, async (world) => {
    const [slow, other] = [await world.peer(), await world.peer()];
    await other.fields(RequestCode.PUT, keyOf("big"), big);
    slow.connection.pause();
    slow.send(...getsOfBig(100));
    await world.sleep(100);

    other.send(...getsOfBig(1));
    await world.sleep(1000);

    expect(other.answers.find(([id]) => id === 1)?.[1]).toBe(0);
    slow.connection.resume();
    for (let id = 1; id <= 100; id++) expect((await slow.answerTo(id))[2]).toHaveLength(big.length);
    expect(slow.answers).toHaveLength(101);
    await world.sleep(500);
    expect([budget.usedBytes, world.metric("kvs_requests_waiting")]).toEqual([0, 0]);
  });
});

test("reads that wait for a slow client do not see its later write", async () => {
  const big = encodeDocument(new Uint8Array(200_000));
  await withServer({ budget: new MemoryBudget(4 << 20) }, async (world) => {
    const slow = await world.peer();
    await slow.fields(RequestCode.PUT, keyOf("big"), big);
    slow.connection.pause();

    slow.send(...getsOfBig(50), [51, RequestCode.PUT, 600_000, keyOf("big"), value]);
    await world.sleep(1000);
    slow.connection.resume();

    for (let id = 1; id <= 50; id++) expect((await slow.answerTo(id))[2]).toHaveLength(big.length);
  });
});

test("a client that reads slowly gets everything", async () => {
  const big = encodeDocument(new Uint8Array(1 << 20));
  await withServer({}, async (world) => {
    const slow = await world.peer();
    await slow.fields(RequestCode.PUT, keyOf("big"), big);
    world.simulation.network.override("server", "client", { bandwidthBytesPerSecond: 200_000 });

    slow.send(
      ...Array.from({ length: 12 }, (_, at): Message => [
        at + 1,
        RequestCode.GET,
        600_000,
        keyOf("big"),
      ]),
    );

    expect((await slow.answerTo(12))[1]).toBe(0); // a minute, each step within the patience
  });
});

/** A server whose database is changed. */
function withDatabase(change: (database: HostedDatabase) => void): WorldOptions {
  return { change };
}

test("an error without a code becomes INTERNAL; the text stays here", async () => {
  const options = withDatabase((database) => {
    database.putRaw = () => Promise.reject(new TypeError("a secret"));
    database.getRaw = () => {
      throw new TypeError("a secret");
    };
  });
  await withServer(options, async ({ peer, metric }) => {
    const client = await peer();

    const write = await client.ask(RequestCode.PUT, keyOf("a"), value);
    const read = await client.ask(RequestCode.GET, keyOf("a"));

    expect([write[2], write[5]]).toEqual(["INTERNAL", 2]);
    expect([read[2], read[5]]).toEqual(["INTERNAL", 0]);
    expect(JSON.stringify([write, read])).not.toContain("secret");
    expect(metric('kvs_errors_total{code="INTERNAL"}')).toBe(2);
  });
});

test("an error of the database crosses with its outcome", async () => {
  const error = new KvsError("DISK_FULL", "no space", {
    outcome: "unknown",
    retryable: true,
    details: { path: "x" },
  });
  const options = withDatabase((database) => {
    database.deleteRaw = () => Promise.reject(error);
  });
  await withServer(options, async ({ peer }) => {
    const client = await peer();

    const [, ...answer] = await client.ask(RequestCode.DELETE, keyOf("a"));

    expect(answer).toEqual([1, "DISK_FULL", "no space", true, 2, encodeDocument({ path: "x" })]);
  });
});

test("an answer that cannot be written is an error, of a write that was applied", async () => {
  const options = withDatabase((database) => {
    database.insertRaw = () => Promise.resolve(["\ud800"]);
    database.stats = () => Promise.resolve({ name: "\ud800" } as never);
  });
  await withServer(options, async ({ peer }) => {
    const client = await peer();

    const insert = await client.ask(RequestCode.INSERT, "c", [encodeDocument({})]);
    const stats = await client.ask(RequestCode.STATS);

    expect([insert[2], insert[5]]).toEqual(["INTERNAL", 1]);
    expect([stats[2], stats[5]]).toEqual(["INTERNAL", 0]);
    expect(await client.fields(RequestCode.PING)).toEqual([]);
  });
});

test("an answer that breaks an invariant ends the process", async () => {
  const failures: unknown[] = [];
  const options = withDatabase((database) => {
    database.putRaw = () => Promise.resolve(-1);
  });
  const onHostFailure = (_host: unknown, error: unknown): "kill" => {
    failures.push(error);
    return "kill";
  };
  await withServer({ ...options, onHostFailure }, async ({ peer }) => {
    const client = await peer();

    await expect(client.ask(RequestCode.PUT, keyOf("a"), value)).rejects.toThrow("closed");

    expect(failures).toHaveLength(1);
    expect(failures[0]).toBeInstanceOf(AssertionFailure);
  });
});

test.each(["at once", "later"])("a broken invariant ends the process (%s)", async (when) => {
  const failures: unknown[] = [];
  const failure = new AssertionFailure("the state can be trusted");
  const options = withDatabase((database) => {
    database.getRaw = () => {
      if (when === "at once") throw failure;
      return Promise.reject(failure);
    };
  });
  await withServer(
    { ...options, onHostFailure: (_host, error) => (failures.push(error), "kill") },
    async ({ peer }) => {
      const client = await peer();

      await expect(client.ask(RequestCode.GET, keyOf("a"))).rejects.toThrow("closed");

      expect(failures).toEqual([failure]);
    },
  );
});

/** How often a put that was answered is lost when the server dies right then. */
async function lostAfterAnswer(): Promise<number> {
  let lost = 0;
  for (let seed = 1; seed <= 10; seed++) {
    await withServer(
      { seed, memory: { commitMs: 5 } },
      async ({ environment, peer, simulation, storage }) => {
        const client = await peer();
        await client.fields(RequestCode.PUT, keyOf("a"), value);
        simulation.host("server").kill();
        const { kv } = await new EngineDatabases(environment, { storage }).open("app");
        if ((await kv.get("a")) === undefined) lost++;
      },
    );
  }
  return lost;
}

test("what is answered has taken effect", async () => {
  expect(await lostAfterAnswer()).toBe(0);
});

/** A walk that goes on until somebody closes it. */
const endlessScans: WorldOptions = {
  change: (database) => {
    database.scanRaw = () => {
      let end = (): void => undefined;
      return {
        next: () => new Promise((resolve) => (end = () => resolve({ entries: [], isEnd: true }))),
        close: () => end(),
      };
    };
  },
};

test("a read ends when its deadline passes, and when its connection closes", async () => {
  await withServer(endlessScans, async ({ peer, metric, sleep }) => {
    const [client, leaving] = [await peer(), await peer()];
    const scan = [null, null, 0, null, 10] as const;

    client.send([1, RequestCode.SCAN, 500, ...scan]);
    leaving.send([1, RequestCode.SCAN, 60_000, ...scan]);
    await sleep(100);
    expect(metric("kvs_requests_waiting")).toBe(2);
    leaving.connection.close();
    await sleep(100);
    expect(metric("kvs_requests_waiting")).toBe(1);

    expect((await client.answerTo(1))[2]).toBe("DEADLINE_EXCEEDED");
    expect(metric("kvs_requests_waiting")).toBe(0);
    expect(metric("kvs_cursors")).toBe(0);
  });
});

const LONG_BATCH = Array.from({ length: 9000 }, (_, at) => [
  OperationCode.PUT,
  keyOf(`k${at}`),
  value,
]);

test("a long batch is read over several turns, and a bad last operation refuses all of it", async () => {
  await withServer({ knobs: { buggify: false } }, async ({ peer }) => {
    const client = await peer();
    const before = client.frameCount;

    client.send(
      [1, RequestCode.PING, 60_000],
      [2, RequestCode.BATCH, 60_000, [...LONG_BATCH, [OperationCode.PUT]]],
    );

    expect((await client.answerTo(2))[2]).toBe("PROTOCOL_BAD_REQUEST");
    expect(client.frameCount - before).toBe(2); // the first answer left in an earlier turn
    expect(await client.fields(RequestCode.GET, keyOf("k0"))).toEqual([null, 0, null]);
  });
});

test("a write does not overtake a long batch that is still being read", async () => {
  await withServer({}, async ({ peer }) => {
    const client = await peer();
    const later = encodeDocument("later");

    client.send(
      [1, RequestCode.BATCH, 60_000, LONG_BATCH],
      [2, RequestCode.PUT, 60_000, keyOf("k0"), later],
    );
    await Promise.all([client.answerTo(1), client.answerTo(2)]);

    expect((await client.fields(RequestCode.GET, keyOf("k0")))[0]).toEqual(later);
    expect((await client.fields(RequestCode.GET, keyOf("k8999")))[0]).toEqual(value);
  });
});
