import { describe, expect, test } from "vitest";
import { isRoot } from "../src/requirements.ts";
import { tryRun } from "../src/sandbox.ts";
import { imageOf } from "../src/scenarios/image.ts";
import { runOneRound } from "./one-round.ts";

/** It loads a system from Debian's mirror. */
const TIMEOUT_MS = 900_000;

const lack = whatIsLacking();

describe.skipIf(lack !== undefined)(lack ?? "in a root of its own", () => {
  test(
    "the Dockerfile's steps make a server that becomes healthy and stops cleanly",
    { timeout: TIMEOUT_MS },
    async () => {
      expect(await runOneRound(imageOf("installed"))).toMatchObject({ rounds: 1, violations: [] });
    },
  );
});

function whatIsLacking(): string | undefined {
  if (!isRoot() || !tryRun("unshare", "--mount", "true")) return "mounts need root:";
  return tryRun("sh", "-c", "command -v debootstrap") ? undefined : "debootstrap is not installed:";
}
