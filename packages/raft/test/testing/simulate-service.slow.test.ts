import { mkdtempSync, rmSync } from "node:fs";
import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { type Random } from "@kvs/env";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { refusal } from "../../src/service/service-error.ts";
import { type MachineContext, simulateService } from "../../src/testing/index.ts";

interface Command {
  readonly type: "add" | "delete" | "get";
  readonly key: string;
}

function createCommand(random: Random): Command {
  const type = (["add", "add", "delete", "get"] as const)[random.below(4)]!;
  return { type, key: `k${random.below(8)}` };
}

/** A correct machine. Each test changes one thing about it. */
class Counters {
  counts = new Map<string, number>();

  apply({ type, key }: Command): unknown {
    if (type === "add") this.counts.set(key, (this.counts.get(key) ?? 0) + 1);
    if (type === "delete") this.counts.delete(key);
    return type === "get" ? this.counts.get(key) : undefined;
  }

  snapshot(): unknown {
    return this.counts;
  }

  restore(snapshot: unknown): unknown {
    return (this.counts = new Map(snapshot as Iterable<[string, number]>));
  }
}

type Options = Partial<Parameters<typeof simulateService<Command, Counters>>[0]>;
type Change = (machine: Counters, base: Counters, context: MachineContext) => Partial<Counters>;

/** @param change Returns the methods to replace. `base` has the original ones. */
function simulate(change: Change, options: Options = {}): Promise<void> {
  const createMachine = (context: MachineContext): Counters => {
    const machine = new Counters();
    const base = Object.assign(new Counters(), { apply: machine.apply.bind(machine) });
    return Object.assign(machine, change(machine, base, context));
  };
  return simulateService({ createMachine, createCommand, ...options });
}

function failureOf(simulation: Promise<void>): Promise<Error & { seed: number }> {
  return simulation.then(
    () => expect.unreachable("the machine was not reported"),
    (error: Error & { seed: number }) => error,
  );
}

const stamping =
  (stamp: () => number): Change =>
  (machine) => ({ apply: ({ key }) => void machine.counts.set(key, stamp()) });

describe("simulateService accepts a machine", () => {
  test.for<[string, Change]>([
    ["whose snapshot is its live state", () => ({})],
    [
      "whose snapshot is a generator",
      (machine) => ({
        *snapshot() {
          yield* machine.counts;
        },
        async restore(items) {
          machine.counts.clear();
          for await (const [key, count] of items as AsyncIterable<[string, number]>)
            machine.counts.set(key, count);
        },
      }),
    ],
    [
      "whose snapshot function reads a copy",
      (machine) => ({
        snapshot() {
          const copy = new Map(machine.counts);
          return () => copy;
        },
      }),
    ],
    [
      "whose rows have another order after a restore",
      (machine) => ({
        snapshot: () => [...machine.counts],
        restore: (rows) => (machine.counts = new Map((rows as [string, number][]).toReversed())),
      }),
    ],
    [
      "whose encoded snapshot differs after a restore",
      (machine) => ({
        snapshot: () => Buffer.from(JSON.stringify([...machine.counts])),
        restore: (bytes) => (machine.counts = new Map(JSON.parse(String(bytes)).toReversed())),
      }),
    ],
    [
      "whose snapshot has the time at which it was taken",
      (machine) => ({
        snapshot: () => ({ counts: machine.counts, second: Math.floor(Date.now() / 1000) }),
        restore: (saved) => (machine.counts = (saved as Counters).counts),
      }),
    ],
    [
      "whose snapshot has the id of its node",
      (machine, _, { node }) => ({
        snapshot: () => ({ counts: machine.counts, node }),
        restore: (saved) => (machine.counts = (saved as Counters).counts),
      }),
    ],
    [
      "that awaits real I/O",
      (_, base) => ({ apply: (command) => stat(tmpdir()).then(() => base.apply(command)) }),
    ],
    [
      "that changes its commands",
      (_, base) => ({
        apply: (command) => base.apply(Object.assign(command, { key: `${command.key}!` })),
      }),
    ],
  ])("%s", async ([, change]) => {
    await simulate(change, { seeds: fixtureSize(1, 3) });
  });

  test("while a test has fake timers", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());

    await simulate(() => ({}), { seeds: 1 });
  });
});

describe("simulateService reports a machine", () => {
  const shared = new Map<string, number>();

  test.for<[string, Change, RegExp]>([
    [
      "that returns a random number",
      () => ({ apply: () => Math.random() }),
      /the result of command 1, \{"key": "k\d", "type": "\w+"\}, differs.*\n {2}node 4 .*: 0\.\d+\n {2}node 5 .*: 0\.\d+\nLikely cause: apply\(\) is nondeterministic/,
    ],
    [
      "that stores a random number",
      stamping(Math.random),
      /snapshot after command 1,.*nondeterministic/s,
    ],
    [
      "that stores the time",
      stamping(() => Date.now()),
      /snapshot after command 1,.*nondeterministic/s,
    ],
    ["that stores the year", stamping(() => new Date().getFullYear()), /nondeterministic/],
    [
      "whose state is in a variable of its module",
      () => ({ counts: shared }),
      /Likely cause: the machines share their state/,
    ],
    [
      "whose snapshot lacks a field that results show",
      () => {
        let nextId = 0;
        return { apply: () => nextId++ };
      },
      /the result of command.*Likely cause: the snapshot is incomplete/s,
    ],
    [
      "whose restore merges",
      (machine) => ({
        restore: (saved) =>
          (machine.counts = new Map([...machine.counts, ...(saved as Map<string, number>)])),
      }),
      /restore\(\) merges/,
    ],
    [
      "whose snapshot function reads the live state",
      (machine) => ({ snapshot: () => () => machine.counts }),
      /reads the live state/,
    ],
    [
      "whose restore does not read its items",
      (machine) => ({ snapshot: () => machine.counts.entries(), restore: () => undefined }),
      /restore\(\) failed on node \d.*before it had read all items/,
    ],
    [
      "whose snapshot is an instance of a class",
      (machine) => ({ snapshot: () => machine }),
      /snapshot\(\) failed on node 4.*must be made of primitives/,
    ],
  ])("%s", async ([, change, message]) => {
    expect((await failureOf(simulate(change))).message).toMatch(message);
  });

  test("whose snapshot lacks a field that only inspect shows", async () => {
    const change: Change = (machine, base) => ({
      total: 0,
      apply(command) {
        (machine as Counters & { total: number }).total++;
        return base.apply(command);
      },
    });

    const failure = await failureOf(
      simulate(change, { inspect: (machine) => Reflect.get(machine, "total") }),
    );

    expect(failure.message).toMatch(/the state after command.*the snapshot is incomplete/s);
  });

  test("that throws, with the command and the exception", async () => {
    const cause = new RangeError("no such key");
    const apply = ({ type }: Command): void => {
      if (type === "delete") throw cause;
    };

    const failure = await failureOf(simulate(() => ({ apply })));

    expect(failure.message).toMatch(
      /apply\(.*"delete"\}\) failed on node 4.*no such key\nTo refuse/,
    );
    expect(failure.cause).toBe(cause);
  });

  test("with a seed that repeats the failure", async () => {
    const change: Change = (_machine, _base, { seed }) =>
      seed < 3 ? {} : { restore: () => undefined };

    const failure = await failureOf(simulate(change));

    expect(failure.seed).toBe(3);
    expect(failure.message).toMatch(/^Seed 3: .*pass `seed: 3` to simulateService\.$/s);
    expect((await failureOf(simulate(change, { seed: 3 }))).message).toBe(failure.message);
  });
});

describe("simulateService, with a machine in SQLite,", () => {
  type Bug = "autocommit" | "lost checkpoint" | "one file";

  function simulateSqlite(bug?: Bug): { done: Promise<void>; open: Set<DatabaseSync> } {
    const folder = mkdtempSync(join(tmpdir(), "kvs-simulate-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const open = new Set<DatabaseSync>();
    const createMachine = ({ node, seed }: MachineContext) => {
      const db = new DatabaseSync(join(folder, bug === "one file" ? `${node}` : `${seed}-${node}`));
      open.add(db);
      db.exec(`PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY;
        CREATE TABLE IF NOT EXISTS counts (key TEXT PRIMARY KEY, count INTEGER);
        CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, checkpoint BLOB);`);
      const begin = (): void => (bug === "autocommit" ? undefined : db.exec("BEGIN"));
      begin();
      return {
        db,
        apply: ({ type, key }: Command) =>
          type === "delete"
            ? db.prepare("DELETE FROM counts WHERE key = ?").run(key).changes
            : db
                .prepare(
                  "INSERT INTO counts VALUES (?, 1) ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count",
                )
                .get(key),
        snapshot: () => db.prepare("SELECT * FROM counts").all(),
        restore(rows: unknown) {
          db.exec("DELETE FROM counts");
          for (const { key, count } of (rows as { key: string; count: number }[]).toReversed())
            db.prepare("INSERT INTO counts VALUES (?, ?)").run(key, count);
        },
        saveCheckpoint(checkpoint: Uint8Array) {
          const verb = bug === "lost checkpoint" ? "INSERT OR IGNORE" : "REPLACE";
          db.prepare(`${verb} INTO raft VALUES (1, ?)`).run(checkpoint);
          if (bug !== "autocommit") db.exec("COMMIT");
          begin();
        },
        loadCheckpoint: () =>
          db.prepare("SELECT checkpoint FROM raft").get()?.["checkpoint"] as Uint8Array | undefined,
      };
    };
    const done = simulateService({
      createMachine,
      createCommand,
      disposeMachine: ({ db }) => (db.close(), open.delete(db)),
      seeds: bug === undefined ? fixtureSize(1, 3) : 3,
    });
    return { done, open };
  }

  test("accepts one transaction for each checkpoint, and disposes of all machines", async () => {
    const { done, open } = simulateSqlite();

    await done;

    expect(open.size).toBe(0);
  });

  test.for<[Bug, RegExp]>([
    ["autocommit", /Likely cause: saveCheckpoint\(\) is not atomic/],
    ["lost checkpoint", /did not return the bytes last passed to saveCheckpoint\(\)/],
    ["one file", /^Seed 2: .*a new file for each `node` and `seed`/],
  ])("reports the bug %j, and disposes of all machines", async ([bug, message]) => {
    const { done, open } = simulateSqlite(bug);

    expect((await failureOf(done)).message).toMatch(message);
    expect(open.size).toBe(0);
  });
});

test.for<[object, string]>([
  [{ createMachine: undefined }, "createMachine must be a function"],
  [{ createCommands: createCommand }, 'such as "createCommand"'],
  [{ seeds: 0 }, "seeds must be"],
  [{ inspect: true }, "inspect must be a function"],
  [{ createCommand: () => undefined }, "the result of createCommand() must be a value"],
])("simulateService rejects the options %j with BAD_ARGUMENT", async ([options, message]) => {
  await expect(simulate(() => ({}), options)).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringContaining(message),
  });
});

test("a refusal passes, unless it differs between the nodes", async () => {
  const refusing = (messageOf: (node: number) => string): Promise<void> =>
    simulate(
      (_machine, _base, { node }) => ({
        apply() {
          throw refusal(messageOf(node));
        },
      }),
      { seeds: 1, commands: 10 },
    );

  await expect(refusing(() => "no")).resolves.toBeUndefined();
  await expect(refusing(String)).rejects.toThrow("nondeterministic");
});
