import { expect, test } from "vitest";
import { checkExamples } from "../src/check-examples.ts";
import { shown, treeOf } from "./tree.ts";

const REPOSITORY = {
  "pnpm-workspace.yaml": "catalog:\n  hono: 5.0.6\n",
  "apps/kvsdb/test/release.slow.test.ts": 'installExample("api", [])',
  "examples/api/README.md": "",
};

function check(example: string, dependencies: object): string[] {
  const manifest = { [`examples/${example}/package.json`]: JSON.stringify({ dependencies }) };
  return shown(checkExamples(treeOf({ ...REPOSITORY, ...manifest })));
}

test("an example names the libraries of the catalog in their versions, and no package of ours", () => {
  expect(check("api", { hono: "^5.0.6" })).toEqual([]);
  expect(check("api", { hono: "^4.0.0", "@kvs/raft": "^0.1.0" })).toEqual([
    'examples/api/package.json:1 "hono" must be "^5.0.6", not "^4.0.0"',
    'examples/api/package.json:1 "@kvs/raft" is no library of the catalog',
  ]);
});

test("a new example needs a README and a test that runs it", () => {
  expect(check("chat", {})).toEqual([
    "examples/chat/package.json:1 the example lacks README.md",
    "examples/chat/package.json:1 apps/kvsdb/test/release.slow.test.ts does not run it",
  ]);
});
