import { delimiter, dirname } from "node:path";
import { expect, test, vi } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { isRoot } from "../src/requirements.ts";
import { tryRun } from "../src/sandbox.ts";
import { imageOf } from "../src/scenarios/image.ts";
import { runOneRound } from "./one-round.ts";

/** It loads a system from Debian's mirror. */
const TIMEOUT_MS = 900_000;

const canMount = isRoot() && tryRun("unshare", "--mount", "true");

test.runIf(canMount)(
  "as root, the Dockerfile's steps make a server that becomes healthy and stops cleanly",
  { timeout: TIMEOUT_MS },
  async () => {
    vi.stubEnv("PATH", [process.env["PATH"], dirname(findProgram("debootstrap"))].join(delimiter));

    expect(await runOneRound(imageOf("installed"))).toMatchObject({ rounds: 1, violations: [] });
  },
);
