/** `pnpm crds` writes the chart's CustomResourceDefinitions. */
import { writeFileSync } from "node:fs";
import { stringify } from "yaml";
import { definitions } from "./definitions.ts";

const HEADER = "# Generated from apps/operator/src/resources.ts by `pnpm crds` in apps/operator.\n";

for (const [file, definition] of definitions()) {
  const path = new URL(`../../../deploy/helm/kvs-operator/crds/${file}`, import.meta.url);
  // Kubernetes reads YAML 1.1, in which words such as "on" and "no" are booleans.
  writeFileSync(path, HEADER + stringify(definition, { lineWidth: 0, version: "1.1" }));
}
