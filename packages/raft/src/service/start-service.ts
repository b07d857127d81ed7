import { type Connection, type Environment, type Listener, requirePath } from "@kvs/env/internal";

import { HELLO_MAX_BYTES } from "../driver/network-transport.ts";
import { ReplicaFolder } from "../driver/replica-folder.ts";
import { AdminClient } from "./admin-client.ts";
import { AdminServer } from "./admin-server.ts";
import { replayCommitted, saveApplied } from "./commit-hint.ts";
import { Forwarding } from "./forwarding.ts";
import { identify } from "./identify.ts";
import { MachineAdapter } from "./machine-adapter.ts";
import { checkServiceOptions, type ServiceOptions, type ServiceSettings } from "./options.ts";
import { Peers } from "./peers.ts";
import { RunningService } from "./running-service.ts";
import { type Service } from "./service.ts";

/** As `openService`, in any environment. */
export async function startService<Command, Result>(
  environment: Environment,
  path: string,
  options: ServiceOptions<Command, Result>,
): Promise<Service<Command, Result>> {
  requirePath(path);
  const settings = checkServiceOptions(options);
  const { self } = settings;
  return await ReplicaFolder.open(environment, { path, self }, async (folder) => {
    // The port comes first, so that a node that cannot listen does not become a member.
    const handlers: PortHandlers = {};
    folder.own(await listen(environment, settings, handlers));
    const admin = new AdminClient(environment, settings.tls);
    const { log, file } = await identify({ environment, settings, folder, admin });
    const adapter = new MachineAdapter(environment.clock, settings.machine, file.content.folder);
    const machine = await adapter.open();
    const peers = new Peers(environment, settings, file);
    const forwarding = new Forwarding(self, peers.transport);
    let service: RunningService | undefined;
    // Parts close in reverse order, so this one follows the replica.
    folder.own({ close: async () => forwarding.node && saveApplied(forwarding.node, log) });
    const node = await folder.start(
      { transport: forwarding, onRole: () => service?.leaderChanged() },
      {
        ...settings.group,
        log,
        machine,
        shouldPromote: () => true,
        onFailure: (error) => service?.failed(error),
      },
    );
    forwarding.node = node;
    handlers.peers = peers;
    handlers.admin = new AdminServer(node, adapter.table, peers);
    service = new RunningService({
      environment,
      settings,
      folder,
      file,
      node,
      adapter,
      peers,
      forwarding,
      admin,
    });
    await replayCommitted(environment.clock, node, log);
    return service;
  });
}

/** Absent while the node starts. */
interface PortHandlers {
  peers?: Peers;
  admin?: AdminServer;
}

function listen(
  environment: Environment,
  settings: ServiceSettings,
  handlers: PortHandlers,
): Promise<Listener> {
  const { tls } = settings;
  return environment.network.listen({
    ...settings.listen,
    ...(tls !== undefined && { tls: { ...tls, requireClientCertificate: true } }),
    maxFirstFrameBytes: HELLO_MAX_BYTES,
    acceptsHeaders: (headers) => !isFromBrowser(headers),
    connection: (connection) =>
      handlers.peers === undefined
        ? refuse(connection)
        : handlers.peers.transport.accept(connection),
    http: (request) =>
      isFromBrowser(request.headers)
        ? { status: 403 }
        : (handlers.admin?.serve(request) ?? { status: 503 }),
  });
}

/** Any web page can make a browser connect to a port on its own machine. */
function isFromBrowser(headers: ReadonlyMap<string, string>): boolean {
  return headers.has("origin");
}

function refuse(connection: Connection): void {
  connection.start({ frame: () => undefined, closed: () => undefined });
  connection.close("discard");
}
