/** Recognizes the system collections, in which KVS stores leases, queues and migrations. */

export function isSystemCollection(name: string): boolean {
  return name.startsWith("_kvs.");
}

/** A comparator of names that moves system collections last, and otherwise keeps the order. */
export function compareSystemLast(one: string, other: string): number {
  return Number(isSystemCollection(one)) - Number(isSystemCollection(other));
}
