import { type Soon } from "@kvs/env";
import { type RequestContext } from "@kvs/protocol";
import { newCatalogsOf } from "../indexes/catalog.ts";
import { collectionMoved } from "../indexes/named-writes.ts";
import type { CollectionResolver, ResolvedCollection } from "./collection-resolver.ts";

/**
 * Calls `create`, which finds or creates an ordinary collection, unless that would give a gateway
 * a collection without insertion order. The executor creates a gateway's collection before the
 * write begins, so the collection is missing only if it was dropped since.
 *
 * @throws {KvsError} `COLLECTION_MOVED`, after which the executor creates the collection again.
 */
export function unlessDropped<T>(
  { database, spaces }: Pick<CollectionResolver, "database" | "spaces">,
  name: string,
  { insertionOrder }: Pick<RequestContext, "insertionOrder">,
  create: () => Soon<T>,
): Soon<T> {
  if (insertionOrder !== true || spaces.knows(database, name)) return create();
  return Promise.resolve(spaces.find(database, "collection", name)).then(async () => {
    if (spaces.knows(database, name)) return create();
    const [found] = await spaces.describeCollections(database, name);
    if (found === undefined) throw collectionMoved(name);
    return create();
  });
}

/** As `CollectionResolver.resolve`, for a write with this context. @throws {KvsError} as `unlessDropped`. */
export function resolveForWrite(
  resolver: CollectionResolver,
  name: string,
  creates: boolean,
  context: Pick<RequestContext, "insertionOrder">,
): Soon<ResolvedCollection> {
  const needsCheck =
    creates &&
    context.insertionOrder === true &&
    newCatalogsOf(resolver.rows)?.catalogOf(name) === undefined;
  if (!needsCheck) return resolver.resolve(name, creates);
  return unlessDropped(resolver, name, context, () => resolver.resolve(name, true));
}
