import { expect, test } from "vitest";
import { createCommand, readCommandLine } from "../../src/settings/command-line.ts";
import { loadConfig } from "../../src/settings/load-config.ts";
import { SETTINGS, type Setting } from "../../src/settings/settings.ts";

const settings: readonly Setting[] = Object.values(SETTINGS);

/** Returns the lines that kvs-server prints for a help flag. */
function helpLines(flag: string, columns = 80): string[] {
  let output = "";
  const command = createCommand("0")
    .exitOverride()
    .configureOutput({ writeOut: (text) => (output += text), getOutHelpWidth: () => columns });
  expect(() => command.parse([flag], { from: "user" })).toThrow(
    expect.objectContaining({ exitCode: 0 }),
  );
  return output.trimEnd().split("\n");
}

test("--help fits in 50 lines of 80 columns, begins with --data-dir, and names --help-all", () => {
  const lines = helpLines("--help");

  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(lines.find((line) => line.startsWith("  --"))).toContain("--data-dir <folder>");
  expect(lines).toContainEqual(expect.stringContaining("--help-all"));
});

test("every example in --help is a valid configuration", () => {
  const examples = helpLines("--help").filter((line) => line.startsWith("  kvs-server "));

  expect(examples).not.toEqual([]);
  for (const example of examples) {
    const { flags } = readCommandLine(example.trim().split(" ").slice(1), "0");
    expect(() => loadConfig({ flags, variables: {} })).not.toThrow();
  }
});

test("--help-all lists every setting with its environment variable, under headings", () => {
  const lines = helpLines("--help-all", 1000);

  for (const { flag, variable } of settings)
    expect(lines.find((line) => line.startsWith(`  ${flag} `))).toContain(`(${variable}`);
  expect(lines).toEqual(expect.arrayContaining(["Storage and memory:", "Cluster:"]));
});

test("--help-all shows each default time and size with a unit that the setting accepts", () => {
  const lines = helpLines("--help-all", 1000);
  const quantities = settings.filter(
    ({ flag, fallback }) => /<(?:time|size)>$/.test(flag) && Number(fallback) > 0,
  );

  expect(quantities).toContain(SETTINGS.backupHoldSize);
  for (const { flag, schema, fallback } of quantities) {
    const line = lines.find((each) => each.startsWith(`  ${flag} `))!;
    const shown = /default (\d+[A-Za-z]+)\)$/.exec(line)?.[1];
    expect({ flag, value: schema.safeParse(shown).data }).toEqual({ flag, value: fallback });
  }
});
