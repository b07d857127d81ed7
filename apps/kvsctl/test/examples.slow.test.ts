import type { Command } from "commander";
import { expect, test } from "vitest";
import { visibleSubcommands } from "../src/help.ts";
import { createProgram } from "../src/program.ts";
import { parseOnly } from "./parse-only.ts";

function visiblePaths(parent: Command): string[] {
  return visibleSubcommands(parent).flatMap((command) => [
    command.name(),
    ...visiblePaths(command).map((path) => `${command.name()} ${path}`),
  ]);
}

test.each(visiblePaths(createProgram("0")))(
  "`%s --help` has valid examples of that command",
  (path) => {
    const { output } = parseOnly(`${path} --help`);
    const examples = [...output.matchAll(/^ {2}kvsctl (.*)$/gm)].map(([, line]) => line!);

    expect(examples).not.toEqual([]);
    for (const example of examples) {
      expect(`${example} `).toMatch(new RegExp(`^${path} `));
      expect(parseOnly(example).options).toBeDefined();
    }
  },
);
