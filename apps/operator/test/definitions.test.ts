import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { definitions } from "../src/definitions.ts";

test.for([...definitions()])(
  "the chart's %s is what the schemas give; pnpm crds writes it",
  ([file, definition]) => {
    const text = readFileSync(
      new URL(`../../../deploy/helm/kvs-operator/crds/${file}`, import.meta.url),
      "utf8",
    );

    expect(parse(text, { version: "1.1" })).toEqual(definition);
  },
);
