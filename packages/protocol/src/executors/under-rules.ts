import type { KvsError } from "@kvs/env";
import { protocolError } from "../base/protocol-error.ts";
import { type DataRequest, REQUEST_FORMATS, type RequestFormat } from "../requests/requests.ts";

/** @throws {KvsError} `FORBIDDEN` unless the row of the request says that it obeys rules. */
export function requireUnderRules(request: DataRequest): void {
  const { underRules } = REQUEST_FORMATS[request.type] as unknown as RequestFormat;
  const refused = underRules === undefined ? `the request "${request.type}"` : underRules(request);
  if (refused !== undefined) throw notUnderRules(refused);
}

/** @param what Such as `a hint`. */
export function notUnderRules(what: string): KvsError {
  return protocolError(
    "FORBIDDEN",
    `${what} is not allowed for a caller that is restricted by rules; use a caller with ordinary permissions`,
  );
}
