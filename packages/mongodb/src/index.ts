export type { Command, CommandBody, DatabaseUse, Handler, Reply, Scope } from "./command.ts";
export { Gateway, type GatewayConfig } from "./gateway.ts";
export { type ParameterValues, ServerParameters } from "./parameters.ts";
