import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, hashesOf } from "@kvs/env/internal";
import { type ClusterRows } from "./cluster-rows.ts";

/** The row of the cluster's database that names the node under repair. Format: docs/formats/quarantine.md. */
export const REPAIR_KEY = "repair";
/** A shorter secret could be guessed, and permits nothing. */
const SECRET_LENGTH_MIN = 16;

interface RepairPermit {
  readonly node: string;
  readonly secret: string;
}

/**
 * Whether a node may take a copy of the store for the present repair.
 *
 * @param secret `undefined` if a certificate has proven the name.
 */
export function permitsRepair(
  environment: Environment,
  rows: ClusterRows,
  name: string,
  secret: string | undefined,
): boolean {
  const permit = rows.get(REPAIR_KEY) as RepairPermit | undefined;
  if (permit?.node !== name) return false;
  return (
    secret === undefined ||
    (secret.length >= SECRET_LENGTH_MIN &&
      hashesOf(environment).areEqual(encodeUtf8(secret), encodeUtf8(permit.secret)))
  );
}
