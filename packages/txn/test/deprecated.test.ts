/** Programs as they were written against earlier releases. */
import { ByteSlabs } from "@kvs/codec";
import { KvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import {
  type BatchLink,
  type BlindWriter,
  type CommitPipe,
  type DerivedWrite,
  type Evaluate,
  type FurtherRows,
  type Mutation,
  Transactions,
  type TransactionsOptions,
  TwoPhaseCommit,
  type TwoPhaseCommitParts,
  type WriteBasis,
  onePut,
} from "../src/index.ts";
import { bytes, newStorage, put, text, withStore } from "./fixture.ts";

const KEY = bytes("k");
const KEYS = [{ key: KEY }];
const REFUSAL = new KvsError("OVERLOADED", "no room", { outcome: "none" });

/** Adds a letter to the value of `KEY`. */
function append(transactions: Transactions, letter: string): Promise<number | undefined> {
  return transactions.write(KEYS, async () => [
    put("k", text((await transactions.readNewest(KEY))?.value ?? bytes("")) + letter),
  ]);
}

test("a store is a pipe, and passes the lock of a key on before it has synced", () =>
  withStore(newStorage(), async (store, environment) => {
    const options: TransactionsOptions = { source: store, pipe: store, readsNewest: true };
    const transactions = await Transactions.open(environment, options);
    const before = store.publishedTs;
    let publishedTs: number | undefined;

    const first = append(transactions, "a");
    const second = transactions.write(KEYS, () => {
      publishedTs = store.publishedTs;
      return [];
    });
    await Promise.all([first, second]);

    expect(publishedTs).toBe(before);
    expect(text((await store.get(KEY))!)).toBe("a");
  }));

test("a pipe gets the origin of a write, and a write may bring a pipe of its own", () =>
  withStore(newStorage(), async (store, environment) => {
    const calls: unknown[] = [];
    const pipeNamed = (name: string): CommitPipe => ({
      propose: (batch, origin) => {
        calls.push([name, origin]);
        return store.propose(batch);
      },
    });
    const transactions = new Transactions(environment, { source: store, pipe: pipeNamed("all") });
    const origin = { user: "ada" };

    for (const via of [undefined, origin, pipeNamed("own")]) {
      await transactions.write(KEYS, () => [put("k", "1")], via);
      const transaction = transactions.begin();
      await transaction.put(KEY, bytes("2"));
      await transaction.commit(via);
    }

    const expected = [
      ["all", undefined],
      ["all", origin],
      ["own", undefined],
    ];
    expect(calls).toEqual(expected.flatMap((call) => [call, call]));
  }));

test("a pipe that calls onProposed finds the link of one write in the next", () =>
  withStore(newStorage(), async (store, environment) => {
    const links: BatchLink[] = [];
    const gate = Promise.withResolvers<void>();
    const pipe: CommitPipe = {
      propose: async (batch, _origin, writer) => {
        writer!.link!.onProposed(Number.MAX_SAFE_INTEGER - 10 + links.push(writer!.link!));
        await gate.promise;
        return store.propose(batch);
      },
    };
    const transactions = new Transactions(environment, { source: store, pipe, readsNewest: true });

    const written = [append(transactions, "a"), append(transactions, "b")];
    await sleep(environment.clock, 1);

    expect(links[1]!.after![0]).toBe(links[0]);
    gate.resolve();
    await Promise.all(written);
    expect(text((await store.get(KEY))!)).toBe("ab");
  }));

test("a pipe that takes blind writes answers them through their writer", () =>
  withStore(newStorage(), async (store, environment) => {
    const taken: { origin: object; writer: BlindWriter }[] = [];
    const pipe: CommitPipe = {
      propose: (batch) => store.propose(batch),
      takesBlind: () => true,
      proposeBlind: (_batch, origin, writer) => void taken.push({ origin, writer }),
    };
    const transactions = new Transactions(environment, { source: store, pipe });
    const origin = { user: "ada" };

    const written = transactions.writeBlind(KEY, onePut(new ByteSlabs(), KEY, 0), origin);

    expect(taken[0]!.origin).toBe(origin);
    expect(taken[0]!.writer.onCommitted!(7)).toBe(true);
    expect(await written).toBe(7);
    taken[0]!.writer.onPublished(7);
    await transactions.underWay.idle();
  }));

test("a write without effect asks the pipe to sync after a write whose outcome is unknown", () =>
  withStore(newStorage(), async (store, environment) => {
    const lost = new KvsError("WAL_SYNC_FAILED", "the disk failed", { outcome: "unknown" });
    const pipe: CommitPipe = {
      propose: () => Promise.reject(lost),
      sync: () => Promise.reject(lost),
    };
    const transactions = new Transactions(environment, { source: store, pipe, readsNewest: true });

    await expect(append(transactions, "a")).rejects.toBe(lost);

    await expect(transactions.write(KEYS, () => [])).rejects.toMatchObject({
      code: lost.code,
      outcome: "none",
    });
  }));

test("a derived write commits its further rows, and is evaluated again when its basis has changed", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, { source: store, pipe: store });
    let count = 0;
    const evaluate = (): DerivedWrite => {
      const basis: WriteBasis = { key: bytes("catalog"), version: 0, isCurrent: ++count > 1 };
      const further: FurtherRows = { keys: [bytes("i")], mutations: () => [put("i", `${count}`)] };
      return { basis, mutations: [put("k", "1")], further };
    };

    const call = await transactions.nameKeys(transactions.beginCall(), [KEY]);
    await transactions.write(KEYS, evaluate, undefined, call);
    transactions.endCall(call);

    expect(text((await store.get(bytes("i")))!)).toBe("2");
  }));

test("what an Evaluate returns is a list of mutations unless it has a basis", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, { source: store, pipe: store });
    const evaluate: Evaluate = () => [put("k", "1")];

    await transactions.write(KEYS, async (): Promise<readonly Mutation[]> => {
      const evaluated = await evaluate();
      return "basis" in evaluated ? evaluated.mutations : evaluated;
    });

    expect(text((await store.get(KEY))!)).toBe("1");
  }));

test("relyOn, checkBases, favour, giveUp and prepareWith do what they did", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, { source: store, pipe: store });
    const basis = { key: bytes("catalog"), version: 0, isCurrent: true };
    const [relying, favoured, prepared] = [0, 1, 2].map(() => transactions.begin());

    relying!.relyOn(basis);
    basis.isCurrent = false;
    expect(() => relying!.checkBases()).toThrow("TXN_CONFLICT");

    await transactions.favour(favoured!, { gte: bytes("a"), lt: bytes("z") });
    const written = append(transactions, "a");
    expect(transactions.stats().waits).toBe(1);
    favoured!.giveUp(REFUSAL);
    await written;
    await expect(favoured!.commit()).rejects.toBe(REFUSAL);

    await prepared!.put(KEY, bytes("1"));
    const refused = new Error("the keys were given");
    const preparing = prepared!.prepareWith(async (keys) => {
      if (keys.length === 1) throw refused;
    });
    await expect(preparing).rejects.toBe(refused);
    expect(transactions.stats()).toMatchObject({ open: 0, locks: 0 });
  }));

test("a coordinator writes its decision through a pipe", () =>
  withStore(newStorage(), async (store, { clock, random }) => {
    const steps: string[] = [];
    const note = (step: string) => async (): Promise<void> => void steps.push(step);
    const participant = {
      name: "a",
      prepare: note("prepare"),
      commit: note("commit"),
      rollback: note("rollback"),
      forget: note("forget"),
    };
    const parts: TwoPhaseCommitParts = {
      clock,
      random,
      name: "coordinator",
      source: store,
      pipe: { propose: (batch) => note("propose")().then(() => store.propose(batch)) },
      tree: await store.openTree("decisions"),
      participant: () => participant,
    };

    const coordinator = new TwoPhaseCommit(Object.create(parts)); // as the instance of a class
    await coordinator.run("id", [participant]);
    await coordinator.settled();

    expect(steps.slice(0, 3)).toEqual(["prepare", "propose", "commit"]);
  }));
