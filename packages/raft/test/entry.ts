/** What `kvsdb/raft` exports, for the examples of the documents. */
export * from "../src/index.ts";
export * from "../wiring/index.ts";
