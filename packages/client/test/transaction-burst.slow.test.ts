import { expect, test, vi } from "vitest";
import { withServer } from "./world.ts";

test("transactions beyond the limit of a connection wait for a slot, and need few attempts", () =>
  withServer({ server: { limits: { transactionsMax: 2 } } }, async (world) => {
    await using db = await world.connect();
    const begin = vi.spyOn(db, "begin");
    const numbers = Array.from({ length: 200 }, (_, n) => n);

    await Promise.all(
      numbers.map((n) => db.transaction((tx) => tx.put("hot", n).then(() => world.sleep(100)))),
    );

    expect(begin.mock.calls.length).toBeLessThan(5 * numbers.length);
  }));

test("a transaction that has timed out reports that, although its slot was needed meanwhile", () =>
  withServer({ server: { limits: { transactionsMax: 1 } } }, async (world) => {
    await using db = await world.connect();
    const idle = await db.begin({ timeoutMs: 100 });
    await world.sleep(3000);

    await db.transaction((tx) => tx.put("key", 1));

    await expect(idle.get("key")).rejects.toMatchObject({ code: "TXN_TIMEOUT", retryable: true });
  }));
