export type { Command, CommandBody, DatabaseUse, Handler, Reply, Scope } from "./command.ts";
