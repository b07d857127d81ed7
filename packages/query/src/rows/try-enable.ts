import type { Feature } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import type { RowAccess } from "./row-access.ts";

/**
 * Turns a feature on, for a caller that can do without it.
 *
 * @returns False if a node of the cluster is too old for the feature, or does not answer.
 * @throws {KvsError} the other errors of `RowAccess.enable`.
 */
export async function tryEnable(
  rows: Pick<RowAccess, "enable">,
  feature: Feature,
): Promise<boolean> {
  try {
    await rows.enable(feature);
    return true;
  } catch (error) {
    if (!isKvsError(error, "CLUSTER_VERSION")) throw error;
    return false;
  }
}
