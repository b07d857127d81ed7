import { type Environment } from "@kvs/env";
import { protocolError } from "@kvs/protocol";
import { ReadReplica, type ReplicatedNodeOptions, type Server, addressOf } from "@kvs/server";
import { findMembers } from "./find-members.ts";
import { type ServerConfig } from "./settings/settings.ts";

/**
 * Opens a read replica, and has it served.
 *
 * @param node What a member with the same settings would open with.
 * @returns What closes both. The replica leaves the lists of clients before its server stops answering.
 * @throws {KvsError} as `ReadReplica.open` and `serve`. Nothing is left open.
 */
export async function startReadReplica(
  environment: Environment,
  { nodeId: name, nodeAddress, host, port, join, joinToken }: ServerConfig,
  { store, location, currentZone, tls, onFailure, membership }: ReplicatedNodeOptions,
  serve: (replica: ReadReplica) => Promise<Server>,
): Promise<{ close(): Promise<void> }> {
  if (port === 0 && nodeAddress === "") {
    throw protocolError("BAD_OPTION", "a read replica has a port that others know: say --port");
  }
  const address = nodeAddress === "" ? addressOf(host, port) : nodeAddress;
  const seeds = (): Promise<readonly string[]> => findMembers(join);
  const token = joinToken || membership?.sharedToken;
  const options = { name, address, seeds, token, location, currentZone, store, tls, onFailure };
  const replica = await ReadReplica.open(environment, options);
  const server = await serve(replica).catch(async (error: unknown) => {
    await replica.close().catch(() => undefined); // the first error is the one to report
    throw error;
  });
  return {
    close: async () => {
      await server.drain();
      await replica.handOver();
      await server.close().finally(() => replica.close());
    },
  };
}
