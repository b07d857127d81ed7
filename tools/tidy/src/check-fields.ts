import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/** V8's limit is 15, and private methods take one of them. */
const FIELDS_MAX = 14;

const PACKAGE_SOURCE = /^packages\/[^/]+\/src\/.*\.ts$/;
/** As the formatter writes classes and their fields. */
const CLASS = /^(?:export )?(?:abstract )?class (\w+)([^{]*)\{$(.*?)^\}/gms;
const FIELD = /^ {2}(?:readonly )?#?\w+[!?]?(?::| =)/gm;

/** Classes with many fields extend `ManyFields`: docs/decisions/0107-objects-keep-their-layout.md. */
export function checkFields(tree: SourceTree): Finding[] {
  const findings: Finding[] = [];
  for (const file of tree.files.filter((each) => PACKAGE_SOURCE.test(each))) {
    const text = tree.read(file);
    for (const { 1: name, 2: heritage, 3: body, index } of text.matchAll(CLASS)) {
      const fields = body!.match(FIELD) ?? [];
      const isAtRisk = fields.slice(FIELDS_MAX).some((field) => field.includes("#"));
      if (!isAtRisk || heritage!.includes("extends ManyFields")) continue;
      const message = `V8 may make dictionaries of ${name}, with its ${fields.length} fields: extend ManyFields of @kvs/env`;
      findings.push({ file, line: text.slice(0, index).split("\n").length, message });
    }
  }
  return findings;
}
