import { type Finding } from "./finding.ts";
import { type Manifest } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** What `sh` and `cmd.exe` read differently, outside of double quotes. Both know `&&`, `||` and double quotes. */
const POSIX_ONLY: readonly (readonly [pattern: RegExp, what: string])[] = [
  [/(?:^|[&|] *)\w+=/, "a variable before a command"],
  [/[;'~*\\]|(?<!&)&(?!&)|\/dev\//, "syntax of a POSIX shell"],
  [/(?:^|[&|] *|\bexec +)[^\s&|]*\//, "a program that is named by its path"],
  [
    /(?:^|[&|] *)(?:(?:ba)?sh|cat|chmod|cp|env|export|false|grep|ln|ls|mkdir|mv|rm|sed|sleep|test|touch|true)(?= |$)/,
    "a program of POSIX systems",
  ],
];
/** Has an effect within double quotes too. */
const EXPANSION = /[$`%]/;
/** On Windows, `exec.cmd` in the root stands in for it. */
const EXEC = /(?:^|[&|] *)exec /;

/** The tests that start a POSIX shell, because what they check is written for one. They do not run on Windows. */
const SHELL_TESTS: ReadonlySet<string> = new Set([
  "apps/kvsctl/test/page-shells.ts", // the commands of the manual
  "apps/kvsctl/test/tls-server.slow.test.ts", // the health check of the Dockerfile
  "apps/server/test/compose.slow.test.ts", // that of the Compose files
  "tools/mutants/test/run-limited.slow.test.ts", // process groups
]);
const TEST_FILE = /^(?!tools\/tidy\/test\/check-)[^/]+\/[^/]+\/test\/.*(?<!\.rig)\.ts$/;
const SHELL = /"(?:\/bin\/)?(?:ba)?sh",\s*\[?\s*"-c"|#!\/bin\/(?:ba)?sh|\bshell: true/g;

/** `npm test` and the scripts of all manifests need no POSIX shell. */
export function checkShell(tree: SourceTree): Finding[] {
  return tree.files.flatMap((file) => {
    if (/(?:^|\/)package\.json$/.test(file)) return checkScripts(file, tree.read(file));
    return TEST_FILE.test(file) && !SHELL_TESTS.has(file) ? checkTest(file, tree.read(file)) : [];
  });
}

function checkScripts(file: string, text: string): Finding[] {
  const { scripts = {} } = JSON.parse(text) as Manifest;
  return Object.entries(scripts).flatMap(([name, script]) => {
    const what = problemOf(script, file === "package.json");
    if (what === undefined) return [];
    const line = lineAt(text, text.indexOf(`"${name}"`, text.indexOf('"scripts"')));
    const message = `the script ${name} has ${what}, which fails in cmd.exe: move it into a program of Node.js`;
    return [{ file, line, message }];
  });
}

function problemOf(script: string, isInRoot: boolean): string | undefined {
  if (EXPANSION.test(script)) return "an expansion";
  const unquoted = script.replaceAll(/"[^"]*"/g, '""');
  if (!isInRoot && EXEC.test(unquoted)) return "exec";
  return POSIX_ONLY.find(([pattern]) => pattern.test(unquoted))?.[1];
}

function checkTest(file: string, text: string): Finding[] {
  return Array.from(text.matchAll(SHELL), ({ index }) => ({
    file,
    line: lineAt(text, index),
    message: "starts a shell: start the program itself, or a script with process.execPath",
  }));
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split("\n").length;
}
