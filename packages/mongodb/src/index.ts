export type { Command, CommandBody, DatabaseUse, Handler, Reply, Scope } from "./command.ts";
export { Gateway, type GatewayOptions } from "./gateway.ts";
export { type ParameterValues, ServerParameters } from "./parameters.ts";
