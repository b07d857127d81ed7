import { unlessForbidden } from "../../base/protocol-error.ts";
import type { Database } from "../database.ts";
import type { Queue } from "./queue.ts";

/**
 * A queue that exists, as far as the caller may know. `database.queue` takes an unknown name for an empty queue, which would
 * hide a typing error.
 *
 * @param missing Makes the error to throw from the names of the queues that exist.
 */
export async function existingQueue(
  database: Database,
  name: string,
  missing: (names: readonly string[]) => Error,
): Promise<Queue> {
  const queue = database.queue(name);
  const names = await database.queues().catch(unlessForbidden); // a role may allow the queue, and not the list
  if (names?.includes(name) === false) throw missing(names);
  return queue;
}
