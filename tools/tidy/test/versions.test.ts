import { expect, test } from "vitest";
import { checkVersions, updateVersions } from "../src/versions.ts";
import { shown, treeOf } from "./tree.ts";

const FILES = {
  "packages/env/package.json": '{"version":"0.3.0"}',
  "README.md": "npm install ./kvsdb-0.3.0.tgz",
  "package.json": '{\n  "version": "0.3.0",\n  "devDependencies": { "ws": "8.23.0" }\n}',
  "apps/operator/package.json": '{\n  "version": "0.3.0"\n}',
  "apps/operator/Dockerfile": "# -t kvs-operator:0.3.0",
  "apps/memory-server/README.md": "kvsdb-memory-server-0.3.0.tgz",
  "examples/mongoose-vitest/README.md": "mongodb-memory-server@file:kvsdb-0.3.0.tgz",
  "deploy/helm/kvs-operator/Chart.yaml": "version: 0.2.0\nappVersion: 0.2.0\n",
  "deploy/helm/kvs-operator/values.yaml": "image: kvs-operator:0.3.0",
  "docs/operating/cluster.md": "│ 127.0.0.1:5001 │ 8   │ 0      │ 0.3.0   │",
  "docs/operating/kubernetes.md": "image: kvs:0.2.0 on 10.2.0.7, since 0.2.0",
  "docs/tutorial.md": "$ npx kvsctl --version\n0.3.0",
  "packages/env/src/release.ts": '/** Since 0.2.0. */\nexport const RELEASE = "0.2.0";',
};

test("updateVersions replaces outdated versions, and no address or other number", () => {
  expect(Object.fromEntries(updateVersions(treeOf(FILES)))).toEqual({
    "deploy/helm/kvs-operator/Chart.yaml": "version: 0.3.0\nappVersion: 0.3.0\n",
    "docs/operating/kubernetes.md": "image: kvs:0.3.0 on 10.2.0.7, since 0.2.0",
    "packages/env/src/release.ts": '/** Since 0.2.0. */\nexport const RELEASE = "0.3.0";',
  });
  expect(shown(checkVersions(treeOf(FILES)))).toHaveLength(3);
});

test("updateVersions fails if a listed file no longer contains a version", () => {
  const tree = treeOf({ ...FILES, "docs/tutorial.md": "$ npx kvsctl -V\n0.2.0" });

  expect(() => updateVersions(tree)).toThrow("docs/tutorial.md no longer contains a version");
});
