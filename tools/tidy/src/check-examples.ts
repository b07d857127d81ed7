import { lineOfKey, readCatalog } from "./check-manifests.ts";
import { type Finding } from "./finding.ts";
import { type Manifest } from "./project.ts";
import { type SourceTree } from "./source-tree.ts";

/** Installs each example outside the repository, and runs its tests. */
const TEST_FILE = "apps/kvsdb/test/release.slow.test.ts";
/** The test of the tutorial builds this example, and runs it. */
const OF_TUTORIAL = "tracker";

/**
 * Each folder of `examples` is tested, and asks the registry for the versions with which it is tested. It asks for no
 * package of ours, because the registry would answer with a stranger's: its README says where those come from.
 */
export function checkExamples(tree: SourceTree): Finding[] {
  const catalog = readCatalog(tree);
  const tests = tree.has(TEST_FILE) ? tree.read(TEST_FILE) : "";
  const findings: Finding[] = [];
  for (const file of tree.files) {
    const example = /^examples\/([^/]+)\/package\.json$/.exec(file)?.[1];
    if (example === undefined) continue;
    const text = tree.read(file);
    const report = (key: string, message: string): void => {
      findings.push({ file, line: lineOfKey(text, key), message });
    };
    if (!tree.has(`examples/${example}/README.md`)) report("name", "the example lacks README.md");
    if (example !== OF_TUTORIAL && !tests.includes(`installExample("${example}"`))
      report("name", `${TEST_FILE} does not run it`);
    const { dependencies, devDependencies } = JSON.parse(text) as Manifest;
    for (const [name, range] of Object.entries({ ...dependencies, ...devDependencies })) {
      const version = catalog.get(`@kvs/examples>${name}`) ?? catalog.get(name);
      if (version === undefined) report(name, `"${name}" is no library of the catalog`);
      else if (range !== `^${version}`)
        report(name, `"${name}" must be "^${version}", not "${range}"`);
    }
  }
  return findings;
}
