import { sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { Transactions } from "../../src/index.ts";
import { newStorage, withStore } from "../fixture.ts";

test("a write whose key is too long to be locked does not stay in flight", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, { source: store, log: store.commitLog });
    const key = new Uint8Array(1 << 20);

    const write = async (): Promise<unknown> => transactions.write([{ key }], () => []);
    await expect(write()).rejects.toThrow(RangeError);

    const idle = transactions.inFlight.idle().then(() => "idle");
    expect(await Promise.race([idle, sleep(environment.clock, 1000)])).toBe("idle");
  }));
