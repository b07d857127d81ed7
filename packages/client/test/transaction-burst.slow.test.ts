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
