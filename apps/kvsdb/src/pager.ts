export * from "@kvs/pager";
export * from "@kvs/pager/node";
