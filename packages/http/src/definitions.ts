/** Conditional changes of users, roles, API keys, tenants, schemas and rules. */
import type { Call } from "./call.ts";
import { type Tagged, definitionTag, tagOf, unmetCondition } from "./entity-tags.ts";
import { jsonOf } from "./reply.ts";
import { type Fields, TEXT, described } from "./schema.ts";

/** The member that `withEtag` adds. */
export const ETAG: Fields = {
  etag: described(TEXT, "For If-Match, so that a change fails if another one came first."),
};

/** The tag of a plain value; `undefined` if there is no such definition. */
export function tagOfDefinition(definition: unknown): Tagged | undefined {
  return definition === undefined ? undefined : definitionTag(jsonOf(definition));
}

/** An item of a list, with its tag. @param definition The part of the item that changes can alter. */
export function withEtag(item: object, definition: object = item): object {
  return { ...item, etag: `"${tagOf(tagOfDefinition(definition)!)}"` };
}

/**
 * Has the database check the request's `If-Match` and `If-None-Match` atomically with the change.
 *
 * @param pick Returns the part of a stored definition that its tag covers.
 */
export function applyCondition(call: Call, pick?: (stored: never) => unknown): void {
  if (call.asked.condition === undefined) return;
  call.checkDefinition = (stored) =>
    requireMet(call, stored === undefined || pick === undefined ? stored : pick(stored as never));
}

/**
 * As `applyCondition`, for the schema or the rules of a collection. It also checks the condition at
 * once, so that a refused change creates no collection, and because the database's check does not
 * reach a folder that another process owns.
 */
export async function applyCollectionCondition(
  call: Call,
  read: () => Promise<unknown>,
): Promise<void> {
  if (call.asked.condition === undefined) return;
  requireMet(call, await read());
  applyCondition(call);
}

function requireMet(call: Call, definition: unknown): void {
  const unmet = call.asked.condition?.unmetBy(tagOfDefinition(definition));
  if (unmet !== undefined) throw unmetCondition(unmet);
}
