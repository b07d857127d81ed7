/** Lets Ctrl-C stop work on the server. A server stops the queries of a client that has gone, but not its writes. */
import { randomBytes } from "node:crypto";
import type { ConnectedDatabase } from "@kvs/client";
import { isKvsError } from "@kvs/env";

/** A name for a connection, by which its operations are told from those of every other kvsctl. */
export function uniqueClientName(command: string): string {
  return `kvsctl ${command} ${randomBytes(6).toString("hex")}`;
}

/**
 * Kills what the client of this name is running. Its idle cursors and transactions stay.
 *
 * @returns `false` if the server refuses, or cannot be reached.
 */
export async function killOwnOperations(
  database: ConnectedDatabase,
  name: string,
): Promise<boolean> {
  try {
    const { operations } = await database.operations().list();
    const own = operations.filter(
      (each) => each.client === name && each.isActive && each.name !== "operations",
    );
    await Promise.all(own.map(({ id }) => database.operations().kill(id)));
    return true;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return false;
  }
}
