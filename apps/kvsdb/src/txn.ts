export * from "@kvs/txn";
export * from "@kvs/txn/node";
