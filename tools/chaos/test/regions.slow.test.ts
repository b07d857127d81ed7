import { expect, test } from "vitest";
import { regionsWith } from "../src/scenarios/regions.ts";
import { runOneRound } from "./one-round.ts";

/** Whatever hangs ends by then; a quiet machine needs less than a minute. */
const TIMEOUT_MS = 600_000;

test(
  "the preferred region is cut off, gets the leader back afterwards, and no acknowledged write is lost",
  { tags: "deep", timeout: TIMEOUT_MS },
  async () => {
    const { violations, rounds, acknowledged } = await runOneRound(regionsWith(["eu"]));

    expect(violations).toEqual([]);
    expect(rounds).toBe(1);
    expect(acknowledged).toBeGreaterThan(0);
  },
);
