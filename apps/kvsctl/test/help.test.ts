import { expect, test } from "vitest";
import { completionScript } from "../src/commands/completion.ts";
import { createProgram } from "../src/program.ts";
import { parseOnly } from "./parse-only.ts";

const program = createProgram("0");
const commandNames = program.commands.map((command) => command.name());
const help = parseOnly("--help").output;

test("--help fits in 50 lines of 80 columns, and names --help-all", () => {
  const lines = help.trimEnd().split("\n");

  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(help).toContain("kvsctl --help-all");
  expect(parseOnly("help").output).toBe(help);
});

test("every command and option in --help exists", () => {
  const terms = [...help.matchAll(/^ {2}(\S.*?) {2}/gm)].flatMap(([, term]) => term!.split(", "));
  const known = [...commandNames, ...program.options.map(({ flags }) => flags)];

  expect(terms).toEqual(expect.arrayContaining(["put", "--json"]));
  expect(terms.filter((term) => !known.includes(term))).toEqual([]);
});

test("every example in --help is a valid command line", () => {
  const examples = [...help.matchAll(/^ {2}kvsctl (.*)$/gm)].map(([, line]) => line!);

  expect(examples).not.toEqual([]);
  for (const example of examples) expect(parseOnly(example).options).toBeDefined();
});

test("--help-all lists every command and global option", () => {
  const { output } = parseOnly("--help-all");

  for (const name of commandNames) expect(output).toContain(`\n  ${name} `);
  for (const { flags, hidden } of program.options) expect(output.includes(flags)).toBe(!hidden);
});

test("a command's --help lists its own options", () => {
  const { output } = parseOnly("index delete --help");

  expect(output).toMatch(/^Usage: kvsctl index delete \[options\] <collection> <name>\n/);
  expect(output).toContain("--url <url>");
});

test.each([
  ["bash", /^ +'kvsctl[^']*'\) commands=.*? options='([^']*)'/gm],
  ["zsh", /^ +_arguments (.*)/gm],
] as const)(
  "%s completion offers the TLS flags, which a command's --help omits",
  (shell, offers) => {
    const flags = [...completionScript(program, shell).matchAll(offers)].flatMap(
      ([, options]) => options!.match(/--tls-[a-z-]+/g) ?? [],
    );

    expect([...new Set(flags)].toSorted()).toEqual([
      "--tls-authority-file",
      "--tls-certificate-file",
      "--tls-key-file",
      "--tls-revoked-file",
      "--tls-server-name",
    ]);
  },
);

test.each([
  [
    "backup",
    /for a backup file: create .* for a continuous backup.*: list.* take .* for both .*: verify .* restore /,
  ],
  [
    "user create",
    /must be an administrator .* turns login on .* Examples: kvsctl user create root --role admin /,
  ],
  ["setup", /must be an administrator, and turn login on/],
  ["cluster add", /existing member's name to replace .* --name n3 # replace the member n3/],
  ["cluster repair", /must be running\. To replace a lost node, use `kvsctl cluster add/],
])("`%s --help` says when to use the command", (path, expected) => {
  expect(parseOnly(`${path} --help`).output.replaceAll(/\s+/g, " ")).toMatch(expected);
});

test("--help shows default durations with their units", () => {
  expect(parseOnly("cluster add --help").output).toMatch(/\(default:\s+1h\)/);
  expect(parseOnly("tenant move --help").output).toMatch(/\(default:\s+1\.5s\)/);
});
