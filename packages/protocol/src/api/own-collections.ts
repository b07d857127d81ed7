/**
 * Leases, queues and migrations keep their state in ordinary collections, so rights, transactions, backups and moves of
 * tenants apply to them unchanged. No name is reserved for these collections, since a released program may use any. Each of
 * their documents therefore has the member `_kvs`, and a collection whose first document lacks it is left to its user.
 */
import { foreignCollection } from "../base/names.ts";
import type { Collection } from "./collections/collection.ts";

/** @throws {KvsError} `COLLECTION_EXISTS` if the collection holds a user's documents. */
export async function requireOwn(
  collection: Pick<Collection<object, unknown>, "name" | "findOne">,
): Promise<void> {
  const first = await collection.findOne({}, { projection: { _kvs: 1 } });
  if (first !== undefined && !("_kvs" in first)) throw foreignCollection(collection.name);
}
