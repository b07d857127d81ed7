export { MongoMemoryReplSet } from "./mongo-memory-repl-set.ts";
// oxlint-disable-next-line import/no-default-export -- The package that this one replaces has it.
export { MongoMemoryServer, MongoMemoryServer as default } from "./mongo-memory-server.ts";
export type { MongoMemoryReplSetOpts, MongoMemoryServerOpts } from "./options.ts";
