/** Settings that are lost on their way from a flag to the component that they are for. */
export const mutants = [
  {
    id: "server.hot-keys-flag-lost",
    breaks: "--hot-keys off changes nothing",
    file: "apps/server/src/run-server.ts",
    find: "withEngineSettings({ ...world, trace }, given)",
    replace: 'withEngineSettings({ ...world, trace }, { ...given, hotKeys: "on" })',
    tests: {
      "apps/server/test/settings/engine-settings.test.ts": "a reader whose hot key has changed",
    },
  },
  {
    id: "server.commit-delay-flag-lost",
    breaks: "--mongodb-commit-delay changes nothing",
    file: "apps/server/src/settings/mongodb-settings.ts",
    find: "{ host, commitDelayMs, ...options }",
    replace: "{ host, ...options }",
    tests: {
      "apps/server/test/settings/engine-settings.test.ts": "give the gateway a commit delay",
    },
  },
  {
    id: "server.commit-delay-option-lost",
    breaks: "a gateway ignores its option commitDelayMs",
    file: "packages/mongodb/src/gateway.ts",
    find: "environment.clock, options.commitDelayMs)",
    replace: "environment.clock)",
    tests: {
      "packages/mongodb/test/commit-delay.slow.test.ts": "a gateway with the delay",
    },
  },
];
