import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { hasProc } from "../../toolchain/process-stat.ts";
import { bench } from "../src/bench.ts";
import { suites } from "../src/registry.ts";

test.runIf(hasProc).each(suites)(
  "suite $name runs from end to end",
  async ({ name, measures }) => {
    let output = "";
    const ids = measures.map(({ id }) => id);
    const flags = ["--quick", "--peers", "none"];
    const exitCode = await bench([name, ...flags], suites, {
      folder: tmpdir(),
      print: (text) => {
        output += text;
      },
      warn: () => undefined,
    });

    expect(exitCode).toBe(0);
    for (const id of ids) expect(output).toContain(id);
  },
  600_000, // seconds on an idle machine; minutes where every core is wanted by others
);
