import { describe, expect, test } from "vitest";
import { MemoryGroup } from "../src/memory-group.ts";
import { Sandbox } from "../src/sandbox.ts";
import { gatewayMemoryScenarios } from "../src/scenarios/gateway-memory.ts";
import { memoryScenarios } from "../src/scenarios/memory.ts";
import { runOneRound } from "./one-round.ts";

const IN_SLOW_TIER = new Set(["memory-batches", "memory-frames"]);

const missingCgroup = whatIsLacking();
const scenarios = [...memoryScenarios("least"), ...gatewayMemoryScenarios("least")];

describe.skipIf(missingCgroup !== undefined)(
  missingCgroup ?? "in a memory cgroup of 512 MB",
  () => {
    for (const scenario of scenarios) {
      const tags = IN_SLOW_TIER.has(scenario.name) ? [] : ["deep"];
      test(`a server lives through ${scenario.name}`, { tags }, async () => {
        expect(await runOneRound(scenario)).toMatchObject({ rounds: 1, violations: [] });
      });
    }
  },
);

function whatIsLacking(): string | undefined {
  const sandbox = Sandbox.create();
  const group = MemoryGroup.create(sandbox, 1 << 30);
  sandbox.clean();
  return group === undefined ? "no memory cgroup can be made here:" : undefined;
}
