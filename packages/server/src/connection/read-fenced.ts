import {
  type FrameReader,
  RequestCode,
  type RequestContext,
  type RequestKind,
  requestFormat,
} from "@kvs/protocol/internal";
import type { HandledRequest } from "./handlers.ts";

/** The name of a lease has at most 500 bytes, and its holder is a UUID. */
const CHARACTERS_MAX = 500;

/**
 * FENCED [name, holder, code, field …] → as the write with this code. Reads up to the fields of that write.
 *
 * @throws {KvsError} `PROTOCOL_BAD_REQUEST`, also for a request that would ignore the lease.
 */
export function readFenced(
  handled: Pick<HandledRequest, "readAs">,
  reader: FrameReader,
): { readonly lease: RequestContext["lease"]; readonly kind: RequestKind } {
  reader.array();
  const lease = { name: reader.text(), holder: reader.text() };
  if (Math.max(lease.name.length, lease.holder.length) > CHARACTERS_MAX)
    throw reader.badField(
      `a lease's name and holder must have at most ${CHARACTERS_MAX} characters`,
    );
  const code = reader.uint();
  const format = requestFormat(code === RequestCode.AS ? handled.readAs(reader).code : code);
  if (format?.kind.isWrite === true && (format.scope === "data" || format.scope === "database"))
    return { lease, kind: format.kind };
  throw reader.badField(`a fenced request must be a write of one database, but got code ${code}`);
}
