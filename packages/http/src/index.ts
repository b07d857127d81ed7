export { type HttpErrorCode } from "./errors.ts";
export { createHttpGateway } from "./gateway.ts";
export { openApiDocument } from "./open-api.ts";
