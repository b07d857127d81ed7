export { Gateway, type GatewayConfig } from "./gateway.ts";
export { type ParameterValues, ServerParameters } from "./parameters.ts";
