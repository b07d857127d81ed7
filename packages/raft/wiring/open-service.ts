import { isLoopback } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import {
  checkServiceOptions,
  type ServiceLogger,
  type ServiceOptions,
} from "../src/service/options.ts";
import { recoverFolder, type ServiceRecovery } from "../src/service/recover-folder.ts";
import { type Service } from "../src/service/service.ts";
import { startService } from "../src/service/start-service.ts";
import { invalidOptions } from "../src/core/raft-error.ts";
import { checkCertificate } from "./check-certificate.ts";

/** A node must not stop in silence. */
const ERROR_LOGGER: ServiceLogger = {
  info: () => undefined,
  warn: () => undefined,
  error: (message) => void process.stderr.write(`${message}\n`),
};

/**
 * Starts one node of a replicated service. It resolves once the node is listening and, if the node
 * is joining, the group has admitted it. It rebuilds the state from its own log, and does not wait
 * for a leader.
 *
 * @param path A folder for the node's log and snapshots. It is created if necessary, and locked
 *   until `close`.
 * @throws {KvsError} `BAD_ARGUMENT`, `RAFT_INVALID_OPTIONS`, `DISK_LOCKED`, `NET_ADDRESS_IN_USE`;
 *   `RAFT_STATE_MISSING` if the snapshot or the state on
 *   disk is gone; `RAFT_ID_IN_USE`, `RAFT_REMOVED` or `RAFT_OTHER_GROUP` if the group refuses the node; `RAFT_TIMEOUT` or
 *   `RAFT_UNDECIDED` if joining times out, after which the call can be repeated.
 *
 * @example
 * ```ts
 * const members = { 1: "10.0.0.1:7000", 2: "10.0.0.2:7000", 3: "10.0.0.3:7000" };
 * await using service = await openService("./node-1", { self: 1, members, machine, tls });
 * console.log(await service.submit({ add: 5 }));
 * ```
 */
export async function openService<Command, Result>(
  path: string,
  options: ServiceOptions<Command, Result>,
): Promise<Service<Command, Result>> {
  const settings = checkServiceOptions(options);
  checkCertificate(settings);
  if (settings.tls === undefined && options.insecure !== true)
    requireLoopback(settings.listen.host);
  const { logger = ERROR_LOGGER } = options;
  return await startService(createNodeEnvironment(), path, { ...options, logger });
}

/**
 * Makes a stopped node the only member of its group, after a majority of the nodes has been lost for good. Commands that
 * only other nodes had are lost, even acknowledged ones.
 *
 * Open the node with its usual options afterwards. Other nodes join with empty folders and new ids. After a crash, the call
 * can be repeated.
 *
 * @throws {KvsError} `DISK_LOCKED` if the node is running; `RAFT_INVALID_OPTIONS` or `RAFT_LOG_DAMAGED` if the folder
 *   cannot be recovered.
 */
export function recoverService(path: string): Promise<ServiceRecovery> {
  return recoverFolder(createNodeEnvironment(), path);
}

function requireLoopback(host: string): void {
  if (isLoopback(host)) return;
  throw invalidOptions(
    `a node that listens on ${host} must have the option "tls", or anybody who reaches its port can ` +
      'read and change its state; on a trusted network, pass "insecure: true"',
  );
}
