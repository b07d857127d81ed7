/** The caller's side of live queries, over a link that fails or delays their polls. */
import { CancelSource } from "@kvs/env";
import { type DataRequest, type JoiningCursor, type ReadOptions } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Link, errorOf, track, watchedSignal, withLink } from "../link.ts";

const FAILURE = errorOf("FORBIDDEN");

interface Joined {
  /** The size of each result, and then "ended" or the error. */
  readonly seen: unknown[];
  readonly group: Promise<{ caughtUp(): Promise<void> }>;
  readonly leave: () => void;
}

interface JoinOptions {
  readonly onShow?: (size: number) => void;
  readonly read?: ReadOptions;
  readonly isAlone?: boolean;
}

/** Joins the shared group of a handle, as a hook does. */
function join({ database }: Link, collection: string, options: JoinOptions = {}): Joined {
  const [seen, leaving]: [unknown[], CancelSource] = [[], new CancelSource()];
  const cursor = database.collection(collection).find({}, options.read);
  const group = (cursor as unknown as JoiningCursor<object>)["~join"](
    {
      show({ length }) {
        seen.push(length);
        options.onShow?.(length);
      },
      end: (error) => seen.push(error ?? "ended"),
    },
    leaving.signal,
    options.isAlone,
  );
  return { seen, group, leave: () => leaving.cancel() };
}

async function joinAll(link: Link, names: string): Promise<Joined[]> {
  const members = names.split("").map((name) => join(link, name));
  await Promise.all(members.map(({ group }) => group));
  await (await members[0]!.group).caughtUp();
  return members;
}

/** The collections of a group's poll, as one text. */
function namesOf(request: DataRequest): string {
  return request.type === "liveAll"
    ? request.queries.map(({ collection }) => collection).join("")
    : "";
}

test("a slow first poll holds up no other member, and its result waits until it is in step", () =>
  withLink(async ({ database, link, pause }) => {
    const [a] = await joinAll(link, "a");
    await pause(10);
    link.once("liveAll", async (send) => (await Promise.all([send(), pause(1000)]))[0]);
    const b = join(link, "b");
    await pause(10);

    await database.transaction(async (tx) => {
      for (const name of ["a", "b"]) await tx.collection(name).insert({});
    });
    await pause(10);
    const early = [[...a!.seen], [...b.seen]];
    await pause(1000);

    expect([early, b.seen]).toEqual([[[0, 1], []], [1]]);
  }));

test("a newcomer that is in step is shown at once, and no poll leaves it behind", () =>
  withLink(async ({ database, link, pause }) => {
    const [a] = await joinAll(link, "a");
    const [first, second] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    link.fault = async (request, send) => {
      if (namesOf(request) === "b") return (await Promise.all([send(), first.promise]))[0];
      await (namesOf(request) === "a" ? second.promise : pause(1000));
      return send();
    };
    const b = join(link, "b");
    const caughtUp = (await a!.group).caughtUp();
    await pause(10);
    first.resolve();
    await b.group;

    await database.transaction(async (tx) => {
      for (const name of ["a", "b"]) await tx.collection(name).insert({});
    });
    second.resolve();
    await pause(10);
    const early = [...a!.seen, ...b.seen];
    await caughtUp;

    expect([early, a!.seen, b.seen]).toEqual([
      [0, 0],
      [0, 1],
      [0, 1],
    ]);
  }));

test("a query that is aborted before or during its first poll ends once, and shows nothing", () =>
  withLink(async ({ link, pause }) => {
    link.fault = (_request, send) => pause(1000).then(send);
    const [before, during] = [join(link, "a"), join(link, "b")];
    before.leave();
    await pause(10);

    during.leave();
    const joined = track(Promise.all([before.group, during.group]));
    const early = await pause(10).then(() => joined.state);
    await pause(2000);

    expect([early, before.seen, during.seen]).toEqual(["resolved", ["ended"], ["ended"]]);
    expect(link.requests.map(namesOf)).toEqual(["b"]);
  }));

test("a listener that throws, or ends another member, does not disturb the rest", () =>
  withLink(async ({ database, link, pause }) => {
    const thrown = new Error("broken");
    const onShow = (size: number): void => {
      if (size === 0) return;
      members[1]!.leave();
      throw thrown;
    };
    const members = [join(link, "a", { onShow }), join(link, "a"), join(link, "a")];
    await pause(10);

    for (let count = 0; count < 2; count++) {
      await database.collection("a").insert({});
      await pause(500);
    }

    expect(members.map(({ seen }) => seen)).toEqual([
      [0, 1, thrown],
      [0, "ended"],
      [0, 1, 2],
    ]);
  }));

test("only queries with the same consistency share a group, unless they ask to be alone", () =>
  withLink(async ({ link, pause }) => {
    const options = [{}, { isAlone: true }, { read: { consistency: "local" } }, {}] as const;
    for (const [at, each] of options.entries()) await join(link, "abcd"[at]!, each).group;
    await pause(10);
    link.requests.length = 0;

    await pause(10_000);

    expect(link.requests.map(namesOf).toSorted()).toEqual(["ad", "b", "c"]);
  }));

test("the last member that leaves cancels the poll, and caughtUp then resolves without one", () =>
  withLink(async ({ link, pause }) => {
    const [a, b] = await joinAll(link, "ab");
    const signals: { aborted: boolean }[] = [];
    link.fault = (_request, send, { signal }) => (signal && signals.push(signal), send());
    await (await a!.group).caughtUp();
    await pause(10);

    a!.leave();
    const early = signals.map(({ aborted }) => aborted);
    b!.leave();
    link.requests.length = 0;
    await (await a!.group).caughtUp();

    expect([early, signals[0]!.aborted, link.requests]).toEqual([[false], true, []]);
  }));

test.for<[string, (names: string) => unknown, unknown[], number]>([
  ["one query fails", (names) => names.includes("c") && FAILURE, [0, 0, FAILURE, 0], 6],
  ["the queries fail only together", (names) => names.length > 2 && FAILURE, [FAILURE], 4],
  ["the handle is closed", () => errorOf("CLIENT_CLOSED"), ["ended"], 1],
  ["the store is closed", () => errorOf("TXN_CLOSED"), ["ended"], 1],
  ["the server is too old", () => errorOf("PROTOCOL_UNKNOWN_CODE"), [expect.any(Error)], 1],
])("if %s, a group ends just the members that cannot go on", ([, failureOf, last, polls]) =>
  withLink(async ({ link }) => {
    const members = await joinAll(link, "abcd");
    const group = await members[0]!.group;
    link.fault = (request, send) => {
      const failure = failureOf(namesOf(request));
      return failure === false ? send() : Promise.reject(failure);
    };
    link.requests.length = 0;

    await group.caughtUp();

    const urgent = link.requests.filter((each) => each.type === "liveAll" && each.waitMs === 0);
    expect(members.map(({ seen }) => seen.at(-1))).toEqual(
      members.map((_, at) => last[at] ?? last[0]),
    );
    expect(urgent).toHaveLength(polls);
  }),
);

test.for<[string, () => unknown]>([
  ["fails with LOGIN_CHANGED", () => Promise.reject(errorOf("LOGIN_CHANGED"))],
  ["has no answers", () => []],
])("caughtUp repeats a poll that %s", ([, answer]) =>
  withLink(async ({ database, link }) => {
    const loop = link.database.live({ a: link.database.collection("a").find() });
    await loop.next();
    await database.collection("a").insert({});
    link.once("liveAll", answer);

    await loop.caughtUp();
    link.refuse("liveAll", FAILURE);

    expect((await loop.next()).value!.a.documents).toHaveLength(1);
  }),
);

test("a group with four abandoned polls at the server asks five times a second instead of waiting", () =>
  withLink(async ({ link, pause }) => {
    link.fault = (request, send) =>
      request.type === "liveAll" && request.waitMs > 0 ? pause(5000).then(() => []) : send();
    const group = await join(link, "a").group;
    const waitsOf = async (ms: number): Promise<number[]> => {
      link.requests.length = 0;
      await pause(ms);
      return link.requests.flatMap((each) => (each.type === "liveAll" ? each.waitMs : []));
    };
    for (let count = 0; count < 5; count++) await pause(10).then(() => group.caughtUp());

    const crowded = await waitsOf(1100);
    await pause(5000);

    expect([crowded, await waitsOf(5000)]).toEqual([[0, 0, 0, 0, 0], [10_000]]);
  }));

test("a loop polls only while somebody waits for it, and gives waiting calls one result each", () =>
  withLink(async ({ database, link, pause }) => {
    const loop = link.database.live({ a: link.database.collection("a").find() });
    await pause(100);
    const counts = [link.requests.length];
    await loop.next();
    await pause(60_000);
    counts.push(link.requests.length);

    const nexts = [loop.next(), loop.next()];
    for (let count = 0; count < 2; count++)
      await pause(100).then(() => database.collection("a").insert({}));

    const sizes = (await Promise.all(nexts)).map(({ value }) => value!.a.documents.length);
    expect([counts, sizes]).toEqual([
      [0, 1],
      [1, 2],
    ]);
  }));

test.for(["signal", "return"])("a loop that is ended by its %s first sends nothing", (how) =>
  withLink(async ({ link }) => {
    const ending = new CancelSource();
    const a = link.database.collection("a", { indexes: [{ key: "n" }] });
    const loop = link.database.live({ a: a.find() }, { signal: ending.signal });
    if (how === "signal") ending.cancel();
    else expect(await loop.return()).toEqual({ done: true, value: undefined });

    const step = await loop.next();
    await loop.caughtUp();

    expect([step.done, link.requests]).toEqual([true, []]);
  }),
);

test("a signal ends every waiting call of a loop, and drops the result that was not taken", () =>
  withLink(async ({ database, link, pause }) => {
    const ending = new CancelSource();
    const start = () =>
      link.database.live({ a: link.database.collection("a").find() }, { signal: ending.signal });
    const [waiting, behind] = [start(), start()];
    await Promise.all([waiting.next(), behind.next()]);
    await database.collection("a").insert({});
    await behind.caughtUp();
    await waiting.next();
    const nexts = [waiting.next(), waiting.next()];
    await pause(10);

    ending.cancel();

    const steps = await Promise.all([...nexts, behind.next()]);
    expect(steps.map(({ done }) => done)).toEqual([true, true, true]);
  }));

test("a loop throws the error with which the setup of a collection fails, and polls nothing", () =>
  withLink(async ({ link }) => {
    const a = link.database.collection("a", { indexes: [{ key: "n" }] });
    link.refuse("createIndex", FAILURE);

    await expect(link.database.live({ a: a.find() }).next()).rejects.toThrow("FORBIDDEN");

    expect(link.countOf("liveAll")).toBe(0);
  }));

test("a query that joins a group waits for the indexes in its collection's options", () =>
  withLink(async ({ database }) => {
    await database.collection("a").insert({ text: "owl" });
    const a = database.collection("a", { indexes: [{ key: { text: "text" } }] });
    const cursor = a.find({ filter: { $text: { $search: "owl" } } });
    const seen: unknown[] = [];

    await (cursor as unknown as JoiningCursor<object>)["~join"](
      { show: ({ length }) => seen.push(length), end: (error) => seen.push(error) },
      new CancelSource().signal,
    );

    expect(seen).toEqual([1]);
  }));

test("a loop shows no result for a whole answer that equals the last one", () =>
  withLink(async ({ database, pause }) => {
    await database.collection("a").insert({});
    const find = () => database.collection("a").find();
    const [single, loop] = [find().live(), database.live({ a: find() })];
    await Promise.all([single.next(), loop.next()]);
    await pause(25_000); // the database forgets the query

    const nexts = [track<unknown>(single.next()), track<unknown>(loop.next())];
    await pause(1000);

    expect(nexts.map(({ state }) => state)).toEqual(["pending", "pending"]);
  }));

test("a single query throws for a closed database only before its first result", () =>
  withLink(async ({ link }) => {
    const find = () => link.database.collection("a").find();
    const open = find().live();
    await open.next();

    link.refuse("live", errorOf("CLIENT_CLOSED"));

    expect((await open.next()).done).toBe(true);
    await expect(find().live().next()).rejects.toThrow("CLIENT_CLOSED");
  }));

test("readers share a poll only after their first result, and only with the same consistency", () =>
  withLink(async ({ link, pause }) => {
    const readers = ([undefined, undefined, "local"] as const).map((consistency) =>
      link.database.collection("a").find({}, { consistency }).live(),
    );
    await Promise.all(readers.map((reader) => reader.next()));
    const firstCount = link.countOf("live");

    for (const reader of readers) void reader.next();
    await pause(10);

    expect([firstCount, link.countOf("live")]).toEqual([3, 5]);
  }));

test.for([
  { steps: 9, pauseMs: 300, sizes: [1, 2, 3, 4, 5, 6, 7, 8, 9] },
  { steps: 10, pauseMs: 300, sizes: [1, 10] },
  { steps: 10, pauseMs: 200, sizes: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10] },
])("a reader that takes $pauseMs ms for each of $steps steps sees the sizes $sizes", (row) =>
  withLink(async ({ database, pause }) => {
    const results = database.collection("a").find().live();
    await database.createCollection("a");
    await results.next();
    for (let count = 0; count < row.steps; count++) await database.collection("a").insert({});
    await pause(10);

    const sizes: number[] = [];
    for await (const { documents } of results) {
      if (sizes.push(documents.length) && documents.length === row.steps) break;
      (documents as unknown[]).length = 0; // the list belongs to the reader
      await pause(row.pauseMs);
    }

    expect(sizes).toEqual(row.sizes);
  }),
);

test("a signal ends a single query between two steps of one answer", () =>
  withLink(async ({ database, link, pause }) => {
    const ending = new CancelSource();
    await database.createCollection("a");
    const results = link.database.collection("a").find().live({ signal: ending.signal });
    await results.next();
    for (let count = 0; count < 2; count++) await database.collection("a").insert({});
    await pause(10);
    await results.next();

    ending.cancel();

    expect([(await results.next()).done, link.countOf("live")]).toEqual([true, 2]);
  }));

test("loops that have ended leave no listener on their signal", () =>
  withLink(async ({ database }) => {
    const signal = watchedSignal();
    const find = () => database.collection("a").find();

    for (const loop of [find().live({ signal }), database.live({ a: find() }, { signal })]) {
      await loop.next();
      await loop.return();
    }

    expect(signal.listeners.size).toBe(0);
  }));
