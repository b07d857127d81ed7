import { KvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { type CommitDependency, type WriteCall } from "../../src/index.ts";
import { UNORDERED } from "../../src/commit/autocommit-write.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { bytes, newStorage, put, text, withStore } from "../fixture.ts";

const KEY = bytes("hot");
const REFUSAL = new KvsError("OVERLOADED", "no room", { outcome: "none", retryable: true });

interface Held {
  readonly dependency: CommitDependency;
  readonly apply: () => void;
  readonly refuse: () => void;
}

interface World {
  /** Batches in the order of their proposals. None is applied before the test says so. */
  readonly held: readonly Held[];
  /** Appends a letter to the value. Resolves with the value that it found, or with the code of its error. */
  readonly append: (letter: string, call?: WriteCall) => Promise<string>;
  readonly settle: () => Promise<void>;
}

function withHeldBatches(body: (world: World) => Promise<void>): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    const held: Held[] = [];
    const log = simpleCommitLog(
      environment.clock,
      store,
      ({ batch, dependency, listener }) =>
        new Promise((resolve, reject) => {
          const apply = (): void => resolve(store.propose(batch));
          held.push({ dependency: dependency!, apply, refuse: () => reject(REFUSAL) });
          listener.onProposed(Number.MAX_SAFE_INTEGER - 100 + held.length);
        }),
    );
    const transactions = new Transactions(environment, { source: store, log, readsNewest: true });
    const append: World["append"] = (letter, call) => {
      let found = "";
      const evaluate = async () => {
        found = text((await transactions.readNewest(KEY))?.value ?? bytes(""));
        return letter === "" ? [] : [put("hot", found + letter)];
      };
      const written = transactions.write([{ key: KEY }], evaluate, undefined, call);
      return written.then(
        () => found,
        (error: KvsError) => error.code,
      );
    };
    await body({ held, append, settle: () => sleep(environment.clock, 1) });
    expect(transactions.stats()).toMatchObject({ locks: 0, waits: 0 });
  });
}

test("a write reads what the one before has proposed, and one without effect is answered with that one", () =>
  withHeldBatches(async ({ held, append, settle }) => {
    const answers = [append("a"), append("b"), append("")];
    await settle();

    expect(held[1]!.dependency.after).toEqual([held[0]!.dependency]);
    held[0]!.apply();
    held[1]!.refuse();

    expect(await Promise.all(answers)).toEqual(["", "OVERLOADED", "OVERLOADED"]);
    expect(await append("")).toBe("a");
  }));

test("nobody misses an undecided write when those behind it are refused", () =>
  withHeldBatches(async ({ held, append, settle }) => {
    const answers = [append("a"), append("b"), append("c")];
    await settle();
    for (const { refuse } of held.slice(1)) refuse();
    await settle();

    const late = append("");
    await settle();
    held[0]!.apply();

    expect(await Promise.all(answers)).toEqual(["", "OVERLOADED", "OVERLOADED"]);
    expect(["a", "OVERLOADED"]).toContain(await late);
  }));

test("a write whose rows are read without locks keeps its own until it is decided", () =>
  withHeldBatches(async ({ held, append, settle }) => {
    const answers = [append("a", UNORDERED), append("")];
    await settle();

    held[0]!.refuse();

    expect(await Promise.all(answers)).toEqual(["OVERLOADED", ""]);
  }));

test("a refusal does not pass from write to write for as long as some wait for the key", () =>
  withHeldBatches(async ({ held, append, settle }) => {
    const answers = [append("a")];
    await settle();
    held[0]!.dependency.refusal = REFUSAL;
    answers.push(append("b"), append("c"));
    await settle();

    for (const { refuse } of held) refuse();
    await settle();
    held[2]!.apply();

    expect(await Promise.all(answers)).toEqual(["OVERLOADED", "OVERLOADED", ""]);
  }));
