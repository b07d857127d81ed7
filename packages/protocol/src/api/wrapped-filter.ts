/**
 * `find` takes `{filter: …}`, so people give the same to `deleteMany` and its siblings. There it asks for documents with a
 * member named `filter`, and the write silently changes nothing. Such documents exist, as saved searches for example, so the
 * shape alone is no mistake. The collection's content decides.
 */
import { isKvsError } from "@kvs/env";
import type { FindQuery } from "./cursor.ts";
import { protocolError } from "../protocol-error.ts";

/**
 * Refuses the filter of a write if no document has a member named `filter`, and some document matches what it wraps.
 *
 * @param given A filter of which `isQueryForFilter` is true.
 * @param exists Whether the collection has a document that matches.
 * @throws {KvsError} `BAD_OPTION`.
 */
export async function refuseWrappedFilter(
  call: string,
  given: object,
  exists: (filter: object) => Promise<boolean>,
): Promise<void> {
  const { filter = {} } = given as FindQuery;
  try {
    if ((await exists({ filter: { $exists: true } })) || !(await exists(filter))) return;
  } catch (error) {
    // What is wrapped may be no filter, and the caller may lack the right to read. The write reports any other failure.
    if (isKvsError(error) && !error.retryable) return;
    throw error;
  }
  const [name = "owner"] = Object.keys(filter);
  const message =
    `${call} takes the filter itself: {${name.slice(0, 40)}: …}, not {filter: …} as find does; ` +
    "a member named filter is compared with {filter: {$eq: …}}";
  throw protocolError("BAD_OPTION", message);
}
