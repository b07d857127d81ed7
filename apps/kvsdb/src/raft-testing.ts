export * from "@kvs/raft/testing";
