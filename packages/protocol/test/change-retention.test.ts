import { expect, test } from "vitest";
import { setChangeRetention } from "../src/api/change-retention.ts";
import { type ChangeRetention, type Executor } from "../src/index.ts";
import { checkedRetention } from "../src/requests/change-requests.ts";

test("setChangeRetention sends all settings to a leader that refuses omitted ones", async () => {
  let stored = { mode: "on", maxAgeMs: 7 * 86_400_000, maxBytes: 2 ** 30 } as ChangeRetention;
  // Release 0.2.0 reads an omitted setting as "" or 0, and checks that value.
  const omitted = { mode: "", maxAgeMs: 0, maxBytes: 0 } as unknown as ChangeRetention;
  const execute = ({ retention }: { retention?: ChangeRetention }): unknown =>
    retention === undefined ? stored : (stored = checkedRetention({ ...omitted, ...retention }));

  await setChangeRetention({ execute } as unknown as Executor, { maxBytes: 2 ** 31 });

  expect(stored).toEqual({ mode: "on", maxAgeMs: 7 * 86_400_000, maxBytes: 2 ** 31 });
});
