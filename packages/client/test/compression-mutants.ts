const ALONE = "requests, entries and answers of one turn are each compressed alone";
const NEVER = "accounts, copies, snapshots and the cluster's own writes are never compressed";
const FILE = "packages/client/test/compression.slow.test.ts";

/** Deliberate bugs of compression, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "compression.requests-together",
    breaks: "the requests of a frame share a compression",
    file: "packages/protocol/src/requests/request-ranges.ts",
    find: "left === 1 ? frame.length : afterValue(frame, from, 1);",
    replace: "frame.length;",
    tests: { [FILE]: ALONE },
  },
  {
    id: "compression.every-request",
    breaks: "requests about accounts are compressed",
    file: "packages/protocol/src/requests/request-ranges.ts",
    find: 'requestFormat(code)?.scope === "data"',
    replace: "true",
    tests: { [FILE]: NEVER },
  },
  {
    id: "compression.every-answer",
    breaks: "lists of accounts and copies are compressed",
    file: "packages/server/src/connection/answer-compression.ts",
    find: "DATA_ANSWERS.has(form)",
    replace: "true",
    tests: { [FILE]: NEVER },
  },
  {
    id: "compression.system-entries",
    breaks: "entries about accounts are compressed between nodes",
    file: "packages/server/src/replication/compressible-command.ts",
    find: "return database !== CLUSTER_DATABASE;",
    replace: "return true;",
    tests: { [FILE]: NEVER },
  },
  {
    id: "compression.unnumbered-entries",
    breaks: "the expired keys of many callers share a compression",
    file: "packages/server/src/replication/compressible-command.ts",
    find: " || sequence === 0",
    replace: "",
    tests: { [FILE]: NEVER },
  },
  {
    id: "compression.unasked-peer",
    breaks: "entries are compressed for a node that has not offered it",
    file: "packages/raft/src/driver/network-transport.ts",
    find: "this.#known.get(node)?.takesCompressed === true",
    replace: "true",
    tests: {
      [FILE]: "a client that declines, and a node without the setting, get everything plain",
    },
  },
];
