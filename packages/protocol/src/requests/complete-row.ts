/** Fills in the defaults of a row of the table of requests. */
import type { RequestRow } from "./request-row.ts";
import type { RequestFormat, RequestType } from "./requests.ts";
import { completeTarget } from "./targets.ts";

/** All rows get the same members in the same order, so that the code that reads them sees one shape of object. */
export function completeRow(
  type: RequestType,
  rows: Readonly<Record<RequestType, RequestRow>>,
): Omit<RequestFormat, "kind"> {
  const row = rows[type];
  const { access, scope, fields, write, read, readInSteps, answer, audit = {} } = row;
  const { onRepeat, endsTransaction, isOfNode, seesAllKeys, isOneValue, isLong } = row;
  const targets = row.targets.map((target) => {
    const { operation = type } = target;
    const granted = operation in rows ? rows[operation as RequestType].access : "admin";
    return completeTarget(target, { operation, access: granted });
  });
  return {
    access,
    scope,
    targets,
    forTenants: row.forTenants,
    audit,
    onRepeat,
    endsTransaction,
    isOfNode,
    seesAllKeys,
    isOneValue,
    isLong,
    fields,
    write,
    read,
    readInSteps,
    afterItemsMax: row.afterItemsMax,
    answer,
  } as Omit<RequestFormat, "kind">;
}
