import type { Command } from "commander";
import { expect, test } from "vitest";
import { createProgram } from "../src/program.ts";
import { parseOnly } from "./parse-only.ts";

function pathsBelow(parent: Command): string[] {
  return parent.commands.flatMap((command) => [
    command.name(),
    ...pathsBelow(command).map((path) => `${command.name()} ${path}`),
  ]);
}

test.each(pathsBelow(createProgram("0")))(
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
