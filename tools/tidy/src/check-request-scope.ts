import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/** The code that runs on the caller's side of the wire, or defines the wire. */
const CALLER_SOURCE = /^packages\/(?:client\/src|protocol\/src\/(?:api|requests|wire))\/.*\.ts$/;
/** The interface through which a server inspects the database that it hosts. */
const HOSTED_DATABASE = "packages/protocol/src/api/hosted-database.ts";
/** The types with the server's members, outside the backticks of a comment. */
const SERVER_TYPE = /(?<!`)\bRequest(?:Context|Scope)\b/;

/** The client, the public API and the wire name only the caller's half of a request's context. */
export function checkRequestScope(tree: SourceTree): Finding[] {
  const findings: Finding[] = [];
  for (const file of tree.files) {
    if (!CALLER_SOURCE.test(file) || file === HOSTED_DATABASE) continue;
    const lines = tree.read(file).split("\n");
    const index = lines.findIndex((line) => SERVER_TYPE.test(line));
    if (index === -1) continue;
    const message = "only the server may name the scope of a request: use CallerContext";
    findings.push({ file, line: index + 1, message });
  }
  return findings;
}
