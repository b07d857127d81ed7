import {
  type CompressionMethod,
  type Compressor,
  type Environment,
  MemoryBudget,
  createRandom,
} from "@kvs/env";
import { FrameWriter, welcomeDocument } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { HELLO_ID } from "../src/channel.ts";
import { type ClientOptions } from "../src/client-options.ts";
import { connectWith } from "../src/connect-with.ts";
import { NODES, type NodeName, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";
import { SERVER_URL, withScript, withServer } from "./world.ts";

/** The simulated compressors shrink runs of one byte. This one is recognized by its letter. */
function runOf(letter: string, length = 2000): string {
  return letter.repeat(length);
}

/** Notes the letters of the runs that each call of a compressor has seen together, by host. */
class Witness {
  readonly #calls = new Map<string, Set<string>>();

  watch(host: string, environment: Environment): Environment {
    const calls = this.#calls.get(host) ?? new Set<string>();
    this.#calls.set(host, calls);
    const watched = (compressor: Compressor): Compressor => ({
      ...compressor,
      compress(plain) {
        const runs = Buffer.from(plain)
          .toString("latin1")
          .matchAll(/([a-z])\1{49}/g);
        calls.add([...new Set(Array.from(runs, ([, letter]) => letter))].join(""));
        return compressor.compress(plain);
      },
    });
    const { fast, zstd } = environment.compressors;
    return { ...environment, compressors: { fast: watched(fast), zstd: watched(zstd) } };
  }

  /** What a host has compressed since the last call. */
  take(host: string): string[] {
    const calls = this.#calls.get(host)!;
    const seen = [...calls].filter((letters) => letters !== "").toSorted();
    calls.clear();
    return seen;
  }
}

/** A cluster under watch, and a client of it. */
async function withWitness(
  methodOf: (name: NodeName) => CompressionMethod | undefined,
  body: (world: Awaited<ReturnType<typeof watchedWorld>>) => Promise<void>,
): Promise<void> {
  const witness = new Witness();
  const nodeOf = (name: NodeName, environment: Environment) => ({
    environment: witness.watch(name, environment),
    compression: methodOf(name),
  });
  await withReplicas({ nodeOf }, async (world) => body(await watchedWorld(world, witness)));
}

async function watchedWorld(world: ReplicatedWorld, witness: Witness) {
  const environment = witness.watch("client", world.environment);
  const open = (options?: ClientOptions) => connectWith(environment, "kvs://n1,n2,n3/app", options);
  await world.leader();
  /** What the client has compressed, and what the nodes have. */
  const seen = (): string[][] => [
    witness.take("client"),
    NODES.flatMap((name) => witness.take(name)),
  ];
  return { ...world, open, database: await open(), seen };
}

test("requests, entries and answers of one turn are each compressed alone", async () => {
  await withWitness(
    () => "fast",
    async ({ database, seen, sleep }) => {
      const letters = ["a", "b", "c"];

      await Promise.all(letters.map((each) => database.kv.put(each, runOf(each))));
      await sleep(100);
      expect(seen()).toEqual([letters, letters]);

      const values = await Promise.all(letters.map((each) => database.kv.get(each)));
      expect([values, seen()]).toEqual([letters.map((each) => runOf(each)), [[], letters]]);

      await database.transaction((transaction) => transaction.put("d", runOf("d")));
      expect(seen()).toEqual([["d"], ["d"]]);

      for await (const { value } of database.kv.scan()) expect(value).toHaveLength(2000);
      expect(seen()).toEqual([[], ["abcd"]]);
    },
  );
});

test("accounts, copies, snapshots and the cluster's own writes are never compressed", async () => {
  await withWitness(
    () => "zstd",
    async ({ database: anonymous, open, seen, sleep, leader, kill, restart, node }) => {
      const password = "a long password";
      await anonymous.users().create("root", { password, roles: ["admin"] });
      const database = await open({ user: "root", password, allowPlainCredentials: true });
      const first = await leader();
      const behind = NODES.find((name) => name !== first)!;
      const keys = Array.from({ length: 20 }, (_, at) => runOf("k", 200) + at);
      await Promise.all(keys.map((key) => database.kv.put(key, runOf("v", 100), { ttlMs: 500 })));
      await database.kv.put("stays", runOf("v", 500));
      kill(behind);

      const grants = keys.map(
        (_, at) => ({ access: "read", database: runOf("s", 60) + at }) as const,
      );
      await database.users().setRole("long", grants);
      expect(await database.users().roles()).toContainEqual(expect.objectContaining({ grants }));
      let copied = 0;
      for await (const chunk of database.backup().copy()) copied += chunk.length;
      for (let round = 0; round < 2; round++) {
        await Promise.all(Array.from({ length: 250 }, (_, at) => database.kv.put(at, at)));
        await sleep(2000);
      }
      await restart(behind);
      await sleep(2000);

      expect([copied > 10_000, node(behind).statePath]).toEqual([true, "data/state-1"]);
      expect(seen()).toEqual([[], []]);
    },
  );
});

test("a client that declines, and a node without the setting, get everything plain", async () => {
  await withWitness(
    (name) => (name === "n1" ? "fast" : undefined),
    async ({ database, open, leader, seen }) => {
      if ((await leader()) !== "n1") await database.cluster().transferLeadership("n1");
      const declining = await open({ compression: false });

      await declining.kv.put("a", runOf("a"));

      expect([await declining.kv.get("a"), seen()]).toEqual([runOf("a"), [[], []]]);
    },
  );
});

test("a write of megabytes reaches every node, whether it shrinks or not", async () => {
  await withWitness(
    (name) => (name === "n1" ? "fast" : "zstd"),
    async ({ database, seen, node }) => {
      const long = runOf("a", 2_200_000);
      const noise = createRandom(1).fill(new Uint8Array(200_000));

      await Promise.all([database.kv.put("long", long), database.kv.put("noise", noise)]);

      expect(seen()).toEqual([["a"], ["a"]]);
      for (const { kv } of [
        database,
        ...(await Promise.all(NODES.map((n) => node(n).open("app")))),
      ]) {
        expect((await kv.get("long")) === long).toBe(true);
        expect(Buffer.compare((await kv.get<Uint8Array>("noise"))!, noise)).toBe(0);
      }
    },
  );
});

test("a compressed request waits for the memory of its plain length, and gives it back", async () => {
  const budget = new MemoryBudget(4 << 20);
  await withServer({ budget, server: { compression: "fast" } }, async ({ connect, sleep }) => {
    const database = await connect();
    const others = budget.charge(2 << 20);

    const written = database.kv.put("a", runOf("a", 500_000));
    await sleep(50);
    expect(budget.waitingCount).toBe(1);
    others.release();
    await written;

    expect(budget.usedBytes).toBe(0);
  });
});

test("a client closes the connection over a bad piece", async () => {
  const welcome = new FrameWriter();
  welcome.beginResponse(1, HELLO_ID);
  welcome.message(
    welcomeDocument({ version: 1, nodeId: "n", release: "0.3.0", compression: "fast" }),
  );
  welcome.end();
  const greeting = welcome.take();
  const bomb = Uint8Array.of(0xc1, 1, 0, 0, 0xc1, 0, 0, 0, 0xff, 0, 0, 0, 0, 1, 0, 0, 0, 7);

  await withScript(
    (connection, _, count) => void connection.send(count === 0 ? greeting.slice() : bomb.slice()),
    async (environment) => {
      const database = await connectWith(environment, SERVER_URL);

      await expect(database.kv.put("a", 1)).rejects.toMatchObject({
        outcome: "unknown",
        cause: { code: "CODEC_COMPRESSED" },
      });
    },
  );
});
