export { MongoMemoryReplSet, type ReplSetState } from "./mongo-memory-repl-set.ts";
// oxlint-disable-next-line import/no-default-export -- The package that this one replaces has it.
export { MongoMemoryServer, MongoMemoryServer as default } from "./mongo-memory-server.ts";
export type { InstanceInfo, ServerState } from "./mongo-memory-server.ts";
export type {
  AutomaticAuth,
  Cleanup,
  CreateUser,
  DisposeOptions,
  InstanceOpts,
  MongoMemoryReplSetOpts,
  MongoMemoryServerOpts,
  ReplSetOpts,
} from "./options.ts";
