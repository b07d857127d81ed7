import { expect, test } from "vitest";
import { startWorld } from "./world.ts";

const COLLECTION = "/databases/shop/collections/c";
/** Counts 10^12 documents, which no test outlasts. */
const ENDLESS = ["a", "b", "c", "d"].flatMap((field) => [
  { $set: { [field]: { $range: [0, 1000] } } },
  { $unwind: `$${field}` },
]);

test("an aggregation stops when fetch is aborted", async () => {
  await using world = await startWorld();
  await world.ask(`POST ${COLLECTION}/documents`, {});
  const caller = new AbortController();
  const body = JSON.stringify({ pipeline: [...ENDLESS, { $count: "n" }] });
  const running = async (): Promise<string> => (await world.ask("GET /operations")).text;
  const options = { method: "POST", body, signal: caller.signal };
  const response = fetch(`${world.url}${COLLECTION}/aggregate`, {
    ...options,
    headers: { "content-type": "application/json" },
  });
  await expect.poll(running, { timeout: 20_000 }).toContain("aggregate");

  caller.abort();

  await expect(response).rejects.toThrow("aborted");
  await expect.poll(running, { timeout: 20_000 }).not.toContain("aggregate");
  const canceled = async (): Promise<unknown> =>
    (await world.server.collectMetrics()).find(({ name }) => name.endsWith("canceled_total"))
      ?.series;
  await expect.poll(canceled, { timeout: 20_000 }).toMatchObject([{ value: 1 }]);
});
