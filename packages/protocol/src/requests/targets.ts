/**
 * The targets of a request: what it reads and writes. Three checks loop over them.
 *
 * - `authorize`, a program's own function, is asked once for each target's access and collection.
 * - `roles` demand a grant for each target's operation, in the target's scope.
 * - `audit` records the request if a rule names the access and the place of any target.
 */
import type { DataRequest, RequestType } from "./requests.ts";
import type { Access } from "../security/accounts.ts";

/** A name among the `operations` of a grant. */
export type Operation = RequestType | "createWithOptions" | "metrics";

type Check = "authorize" | "roles" | "audit";

/** A target as a row states it. */
export interface TargetRow<R> {
  /**
   * Where it lies, and so what a grant must cover.
   *
   * - `collection`: one collection. If the request names none, the whole database.
   * - `database`: the whole database, or its keys.
   * - `anyPart`: the database, of which a grant for any part is enough.
   * - `anyDatabase`: the names of databases, for which a grant in any database is enough.
   * - `server`: all databases.
   */
  readonly scope: "collection" | "database" | "anyPart" | "anyDatabase" | "server";
  /** The name under which roles grant it. Default: the type of the request. */
  readonly operation?: Operation;
  /** Default: the access of the row that `operation` names. */
  readonly access?: Access;
  /** Default: the member `collection` of the request, in the scope `collection`. */
  collections?(this: void, request: R): readonly (string | undefined)[];
  /** Whether this request has the target. Default: every request of its type does. */
  when?(this: void, request: R): boolean;
  /** Default: all three checks. */
  readonly checkedBy?: readonly Check[];
  /** Other operations that allow it, too, if it names a collection. */
  readonly or?: readonly Operation[];
  /** Whether `write` access allows this read, too. */
  readonly isForWriters?: true;
  /** The operation that a refusal names, where that is not `operation`. */
  readonly refusedAs?: Operation;
  /** Whether it includes every collection if it names none, so that an audit rule for any collection applies. */
  readonly hasAllCollections?: true;
}

/** A target with its defaults filled in. */
export interface Target extends Omit<TargetRow<DataRequest>, "collections" | "when"> {
  readonly operation: Operation;
  readonly access: Access;
  readonly checkedBy: readonly Check[];
  /** Whether it is the same for all requests of one type to one collection. */
  readonly isFixed: boolean;
  /** Its collections in a request: none if the request lacks this target, and `undefined` for a target that is no collection. */
  collectionsOf(this: void, request: DataRequest): readonly (string | undefined)[];
}

/** For a target that every caller may use, whatever its roles. */
export const WITHOUT_ROLES: readonly Check[] = ["authorize", "audit"];

/** For a write whose answer or errors show stored documents: roles demand the right to read them. */
export const SHOWS_DOCUMENTS: TargetRow<unknown> = {
  scope: "collection",
  operation: "find",
  checkedBy: ["roles"],
};

const ALL_CHECKS: readonly Check[] = ["authorize", "roles", "audit"];
const ABSENT: readonly undefined[] = [];
const NO_COLLECTION: readonly undefined[] = [undefined];

/** @param defaults The operation and the access of a target that states none. */
export function completeTarget(
  row: TargetRow<DataRequest>,
  defaults: Pick<Target, "operation" | "access">,
): Target {
  const { when, collections, ...stated } = row;
  const named = collections ?? (row.scope === "collection" ? ownCollection : () => NO_COLLECTION);
  return {
    ...defaults,
    checkedBy: ALL_CHECKS,
    ...stated,
    isFixed: when === undefined && collections === undefined,
    collectionsOf:
      when === undefined ? named : (request) => (when(request) ? named(request) : ABSENT),
  };
}

function ownCollection(request: DataRequest): readonly (string | undefined)[] {
  return [(request as { readonly collection?: string }).collection];
}
