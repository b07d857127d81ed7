import type { ViteUserConfig } from "vitest/config";
import base from "../../vitest.config.ts";

const GOAL = { lines: 90, branches: 90 };

/**
 * The coverage of `@kvs/protocol` and `@kvs/server`. Most of their code runs only when a client or a gateway talks to a
 * database, so the tests of those count too. Every other package is measured by its own tests alone.
 */
export default {
  test: {
    ...base.test,
    include: [
      "packages/{protocol,server,client,http,mongodb}/test/**/*.test.ts",
      "tools/conformance/test/{embedded-memory,server}.test.ts",
    ],
    reporters: ["default"],
    coverage: {
      ...base.test.coverage,
      enabled: true,
      include: ["packages/{protocol,server}/src/**"],
      exclude: ["packages/*/src/index.ts"],
      thresholds: { "packages/protocol/**": GOAL, "packages/server/**": GOAL },
    },
  },
} satisfies ViteUserConfig;
