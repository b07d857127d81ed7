import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const COMPOSE = findProgram("docker-compose");

test.each(["compose.yaml", "compose.cluster.yaml"])("docker-compose reads %s", (file) => {
  const options = { cwd: ROOT, encoding: "utf8" } as const;

  const { status, stderr } = spawnSync(COMPOSE, ["-f", file, "config", "--quiet"], options);

  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
});
