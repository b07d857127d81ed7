import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { keptPorts } from "../src/servers/kept-ports.ts";

test("the nodes of a folder have ports of their own, the same at each start", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-bench-ports-"));
  try {
    const first = await keptPorts(join(folder, "cluster"), 6);
    const second = await keptPorts(join(folder, "cluster"), 6);

    expect(new Set(first).size).toBe(6);
    expect(second).toEqual(first);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
