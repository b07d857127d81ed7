import { RequestCode } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { type WorldOptions, keyOf, withServer } from "./world.ts";

test("each of two connections with backlogs gets at least a quarter of the CPU time", async () => {
  /** The database of each request that has begun. Each takes 0.1 ms of CPU time. */
  const begun: string[] = [];
  const authorize = ({ database }: { database: string }): boolean => begun.push(database) > 0;
  let isSlowed = false;
  const change: WorldOptions["change"] = (_database, { clock }) => {
    if (isSlowed) return;
    isSlowed = true;
    const nowMs = clock.monotonicMs.bind(clock);
    vi.spyOn(clock, "monotonicMs").mockImplementation(() => nowMs() + begun.length / 10);
  };
  const gets = Array.from({ length: 400 }, (_, at) => [
    at + 1,
    RequestCode.GET,
    60_000,
    keyOf("k"),
  ]);
  const knobs = { buggify: false, link: { delayMinMs: 1, delayMeanMs: 0 } };

  await withServer({ server: { authorize }, change, knobs }, async ({ peer }) => {
    const peers = [await peer({ database: "a" }), await peer({ database: "b" })];
    for (const each of peers) each.send(...gets);
    for (const each of peers) await each.answerTo(gets.length);
  });

  const firstHalf = begun.slice(0, gets.length);
  expect(firstHalf.filter((name) => name === "a").length).toBeGreaterThan(100);
  expect(firstHalf.filter((name) => name === "b").length).toBeGreaterThan(100);
});
