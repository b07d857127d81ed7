export * from "@kvs/raft";
export * from "@kvs/raft/node";
export * from "@kvs/raft/wal";
