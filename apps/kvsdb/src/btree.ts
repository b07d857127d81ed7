export * from "@kvs/btree";
export * from "@kvs/btree/node";
