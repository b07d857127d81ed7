/**
 * Who may import whom: the layers of ARCHITECTURE.md as data. A package not named here is a
 * finding, so that nobody adds one without saying where it stands.
 */
export interface Layer {
  /** Packages of ours that its sources may import. */
  readonly imports: readonly string[];
  /** Further ones that only its tests may import. */
  readonly testImports: readonly string[];
  /** Libraries and `node:` modules that its sources may import; `library/entry`: that entry alone. */
  readonly externals: readonly string[];
  /** Parts of its sources with a narrower or wider table of their own. */
  readonly areas?: readonly Area[];
  /**
   * The folders of its `src`, from the lowest layer up. A file imports only from its own layer and those below, and
   * nothing but `index.ts` and `internal.ts` lies outside them. The folders of one layer may import each other.
   */
  readonly folders?: readonly (readonly string[])[];
  /** Whether its own code runs without Node's types: the determinism fence. */
  readonly isPure: boolean;
}

/** A folder inside a package. */
export interface Area {
  /** Relative to the package, with a trailing "/". */
  readonly folder: string;
  readonly imports: readonly string[];
  readonly externals: readonly string[];
}

/** Stands above the simulator and the real environment, so its tests may use both. */
const ABOVE_SIM = ["sim", "node"];

/** Where functions such as `open()` and `connect()` bind the real environment: a TypeScript project of its own. */
function wiring(...imports: string[]): Area {
  return { folder: "wiring/", imports: [...imports, "node"], externals: ["node:*"] };
}

function pure(imports: readonly string[], more: Partial<Layer> = {}): Layer {
  return { imports, testImports: ABOVE_SIM, externals: [], isPure: true, ...more };
}

export const LAYERS: Readonly<Record<string, Layer>> = {
  env: pure([], { testImports: [] }),
  codec: pure(["env"], { testImports: [], externals: ["#platform", "node:buffer", "node:zlib"] }),
  // Its tests run the simulator's conformance suites against the real thing.
  node: {
    imports: ["env"],
    testImports: ["sim"],
    externals: ["tinyqueue", "ws", "node:*"],
    isPure: false,
  },
  sim: pure(["env", "codec"], { testImports: [], externals: ["tinyqueue"] }),
  search: pure(["env", "codec"], {
    externals: ["@orama/stemmers", "node:module", "porter2", "stemmer", "tinyqueue"],
  }),
  pager: pure(["env", "codec"], { areas: [wiring("env")] }),
  wal: pure(["env", "codec"], { areas: [wiring("env")] }),
  btree: pure(["env", "codec", "pager"], { areas: [wiring("pager")] }),
  txn: pure(["env", "codec", "pager", "wal", "btree"], {
    areas: [wiring("codec")],
    folders: [
      // The parts of the store.
      ["base"],
      ["log"],
      ["trees"],
      ["recovery"],
      ["apply"],
      ["maintenance"],
      ["keys"],
      ["copies"],
      // `Store`, which assembles them.
      ["store"],
      // Transactions on top of a store.
      ["isolation"],
      ["commit"],
      ["transactions"],
    ],
  }),
  archive: pure(["env", "codec", "txn"], {
    externals: ["croner"], // it reads the clock only where it is given no time
    areas: [wiring("env", "codec", "txn")],
  }),
  geo: pure(["env", "codec"], { testImports: [] }),
  series: pure(["env", "codec"], { testImports: [] }),
  vector: pure(["env", "codec"], { testImports: [], externals: ["tinyqueue"] }),
  raft: pure(["env", "codec", "wal"], {
    areas: [
      { folder: "src/core/", imports: ["env"], externals: [] },
      { folder: "src/testing/", imports: ["env", "codec", "sim"], externals: [] },
      wiring("env"),
    ],
  }),
  // The other entries of msgpackr load a native add-on, those of zod compile schemas with `new Function`.
  protocol: pure(["env", "codec"], {
    externals: ["msgpackr/pack", "zod/mini"],
    folders: [
      ["base"],
      ["data"],
      ["security"],
      ["wire"],
      ["requests", "executors"],
      ["api"],
      ["hosting"],
    ],
  }),
  query: pure(["env", "codec", "txn", "archive", "protocol", "search", "vector", "geo", "series"], {
    externals: [
      "zod",
      "decimal.js",
      "re2js",
      "tinyqueue",
      "@noble/hashes/legacy.js",
      "@noble/hashes/sha2.js",
    ],
    areas: [wiring("env", "codec", "txn", "archive", "protocol")],
    folders: [["language"], ["rows"], ["indexes", "plans"], ["execution"], ["engine"]],
  }),
  server: pure(["env", "codec", "txn", "archive", "raft", "query", "protocol"], {
    externals: ["zod/mini", "ipaddr.js", "jose"],
    folders: [
      // The base: what every part may use, and the stored rows.
      ["base"],
      ["tls"],
      ["accounts"],
      ["timelines"],
      ["calls"],
      // The cluster.
      ["replication"],
      ["follow"],
      ["backup"],
      ["standby"],
      ["replicas"],
      ["diverged"],
      ["verify"],
      // The nodes, which assemble the parts of the cluster.
      ["nodes"],
      // Serving clients.
      ["audit"],
      ["login"],
      ["access"],
      ["operations"],
      ["tenants"],
      ["limits"],
      ["observe"],
      ["connection"],
      ["gateway"],
      ["embedded"],
      // The top: `Server`, and the package's further entries.
      ["server"],
      ["entries"],
      ["testing"],
    ],
  }),
  client: pure(["env", "codec", "protocol"], {
    testImports: [...ABOVE_SIM, "query", "server"],
    externals: ["zod"],
    areas: [
      // It runs in browsers.
      {
        folder: "wiring/web/",
        imports: ["env", "codec", "protocol"],
        externals: ["@noble/hashes"],
      },
      wiring("env", "codec", "protocol"),
    ],
  }),
  sharing: pure(["env", "codec", "txn", "protocol", "query", "server", "client"]),
  mongodb: pure(["env", "codec", "protocol"], { testImports: [...ABOVE_SIM, "server"] }),
  http: pure(["env", "codec", "protocol"], { testImports: [...ABOVE_SIM, "server"] }),
  // It needs `TextDecoder`, which Node.js and browsers both have, and takes no part in simulations.
  transfer: { imports: ["env", "codec"], testImports: [], externals: [], isPure: false },
  // Its sources run in browsers, and reach the server only over HTTP.
  console: {
    imports: ["env", "codec", "protocol", "transfer"],
    testImports: [],
    externals: [
      "preact",
      "uplot",
      "d3-geo",
      "d3-selection",
      "d3-zoom",
      "topojson-client",
      "world-atlas",
      "@codemirror/autocomplete",
      "@codemirror/commands",
      "@codemirror/lang-javascript",
      "@codemirror/language",
      "@codemirror/state",
      "@codemirror/view",
      "@lezer/highlight",
    ],
    areas: [{ folder: "wiring/", imports: [], externals: ["node:*"] }],
    isPure: false,
  },
  level: pure(["env", "codec", "txn"], {
    externals: ["abstract-level"],
    areas: [wiring("env", "codec", "txn")],
  }),
};

/** Libraries that any test may import, in packages, apps and tools. */
export const TEST_EXTERNALS: readonly string[] = ["vitest", "fast-check", "node:*"];

/** Libraries that one package's tests need. */
export const TEST_EXTERNALS_OF: Readonly<Record<string, readonly string[]>> = {
  codec: ["bson", "msgpackr"],
  node: ["ws"],
  http: ["@seriousme/openapi-schema-validator", "ajv"],
  level: ["@keyv/test-suite", "abstract-level", "keyv", "keyv-5", "tape"],
  mongodb: ["bson", "mongodb"],
  protocol: ["zod"],
  query: ["bson", "mingo"],
};

/** Libraries of apps and tools, by folder. They may import every package. */
export const OUTER_EXTERNALS: Readonly<Record<string, readonly string[]>> = {
  "apps/server": [
    "@opentelemetry/api",
    "@opentelemetry/context-async-hooks",
    "@opentelemetry/core",
    "@opentelemetry/exporter-metrics-otlp-http",
    "@opentelemetry/exporter-metrics-otlp-proto",
    "@opentelemetry/exporter-trace-otlp-http",
    "@opentelemetry/exporter-trace-otlp-proto",
    "@opentelemetry/resources",
    "@opentelemetry/sdk-metrics",
    "@opentelemetry/sdk-trace",
    "otlp-definitions",
    "commander",
    "node:*",
    "pino",
    "@prometheus-io/client",
    "yaml",
    "zod",
    "zod/mini",
  ],
  // mongodb is for its tests.
  "apps/kvsctl": [
    "@peculiar/x509",
    "reflect-metadata/lite",
    "acorn",
    "cli-progress",
    "cli-table3",
    "commander",
    "modern-tar",
    "mongodb",
    "node:*",
  ],
  // Its tests hold programs of users.
  "apps/kvsdb": [
    "kvsdb",
    "kvsdb/btree",
    "kvsdb/keyv",
    "kvsdb/level",
    "kvsdb/pager",
    "kvsdb/raft",
    "kvsdb/raft/testing",
    "kvsdb/txn",
    "kvsdb/wal",
    "publint",
    "publint/utils",
    "@tanstack/db",
    "linkedom",
    "mongodb",
    "mongodb-memory-server",
    "node:*",
    "react",
    "react-dom/client",
    "react-dom/server",
  ],
  // mongodb is for its tests.
  "apps/memory-server": ["mongodb", "node:*"],
  "apps/operator": ["@kubernetes/client-node", "node:*", "pino", "yaml", "zod"],
  // All but commander are for its tests.
  "tools/applications": [
    "@langchain/core",
    "@langchain/mongodb",
    "commander",
    "mongodb",
    "mongoose",
    "node:*",
  ],
  "tools/bench": [
    "bullmq",
    "classic-level",
    "commander",
    "ioredis",
    "lmdb",
    "mongodb",
    "msgpackr",
    "node:*",
    "pg",
    "pg-boss",
    "playwright-core",
    "ws",
  ],
  "tools/chaos": ["bson", "commander", "mongodb", "node:*"],
  "tools/conformance": [
    "@valibot/to-json-schema",
    "arktype",
    "commander",
    "kvsdb",
    "node:*",
    "valibot",
    "zod",
    "zod/mini",
  ],
  "tools/console": ["axe-core", "playwright-core", "node:*"],
  "tools/devtools": ["esbuild", "node:*", "playwright-core"],
  "tools/kubernetes": ["@kubernetes/client-node", "mongodb", "node:*", "ws"],
  "tools/mutants": ["@stryker-mutator/instrumenter", "commander", "node:*", "vitest"],
  "tools/oracle": ["bson", "commander", "mongodb", "node:*"],
  "tools/released": [
    "@valibot/to-json-schema",
    "arktype",
    "mongodb",
    "msgpackr",
    "node:*",
    "rolldown",
    "valibot",
    "zod",
  ],
  "tools/simulator": ["commander", "node:*"],
  "tools/site": ["node:*", "vite", "vitepress"],
  "tools/specifications": ["commander", "mongodb", "node:*"],
  "tools/tidy": ["node:*", "rolldown", "vitest/node"],
};
