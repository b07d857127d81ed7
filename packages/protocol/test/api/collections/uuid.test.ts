import { type Clock, createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { UuidSource } from "../../../src/api/collections/uuid.ts";

const FORM = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;

test("ids have the form of version 7, tell their time, and are never the same", () => {
  let nowMs = Date.UTC(2025, 0, 1);
  const clock = { wallMs: () => nowMs } as Clock;
  const source = new UuidSource(clock, createRandom(1));
  const seen = new Set<string>();
  for (let round = 0; round < 10_000; round++) {
    nowMs += round % 7 === 0 ? 1 : 0;
    const id = source.next();
    expect(id).toMatch(FORM);
    expect(Number.parseInt(id.replaceAll("-", "").slice(0, 12), 16)).toBe(nowMs);
    seen.add(id);
  }
  expect(seen.size).toBe(10_000);
});

test("ids grow with time", () => {
  let nowMs = 1;
  const source = new UuidSource({ wallMs: () => nowMs } as Clock, createRandom(2));
  let last = source.next();
  while (nowMs < 2 ** 47) {
    nowMs = nowMs * 2 + 1;
    const id = source.next();
    expect(id > last).toBe(true);
    last = id;
  }
});

test("the ids of sources that share their last one rise, while the clock stands still and after it went back", () => {
  let nowMs = Date.UTC(2025, 0, 1);
  const [clock, last] = [{ wallMs: () => nowMs } as Clock, { timeMs: 0, counter: 0 }];
  const sources = [1, 2, 3].map((seed) => new UuidSource(clock, createRandom(seed), last));
  const make = (count: number): string[] =>
    Array.from({ length: count }, (_, at) => sources[at % 3]!.next());

  const ids = make(10_000);
  nowMs -= 3_600_000;
  ids.push(...make(10_000));
  nowMs += 3_600_020;
  ids.push(...make(1));

  expect(ids.findIndex((id, at) => !FORM.test(id) || (at > 0 && id <= ids[at - 1]!))).toBe(-1);
  expect(Number.parseInt(ids.at(-1)!.replace("-", "").slice(0, 12), 16)).toBe(nowMs);
});

test("each of the last 62 bits differs from that of the id before about every other time", () => {
  const source = new UuidSource({ wallMs: () => 5 } as Clock, createRandom(3));
  const next = (): bigint => BigInt(`0x${source.next().replaceAll("-", "")}`);

  const differences = Array.from({ length: 1000 }, () => next() ^ next());

  for (let bit = 0n; bit < 62n; bit++) {
    const count = differences.filter((bits) => ((bits >> bit) & 1n) === 1n).length;
    expect(Math.abs(count - 500)).toBeLessThan(80);
  }
});
