const TESTS = "packages/server/test/network-tls.slow.test.ts";

/** Deliberate bugs of TLS among nodes, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.tls-any-node",
    breaks: "a node's certificate speaks for every member",
    file: "packages/server/src/tls/network-tls.ts",
    find: "named === name) return problem;",
    replace: "true) return problem;",
    tests: { [TESTS]: "a node is heard only as the member that its certificate names" },
  },
  {
    id: "server.tls-no-newcomers",
    breaks: "a node refuses a leader that joined while it was down",
    file: "packages/server/src/replication/membership/peer-finder.ts",
    find: "roster.introduce(status.members);",
    replace: "",
    tests: { [TESTS]: "a node that was down follows a leader that joined meanwhile" },
  },
];
