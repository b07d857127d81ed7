export * from "@kvs/wal";
export * from "@kvs/wal/node";
