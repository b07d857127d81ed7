import { type Environment } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import { type Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { type ConnectionHost } from "../connection/client-connection.ts";
import { type AddressGate } from "../limits/address-gate.ts";
import { type TlsListener } from "../tls/tls-listener.ts";

/** What the ports of gateways share with the server's own. */
export interface GatewayDependencies extends ConnectionHost {
  readonly access: Access;
  readonly provider: Pick<DatabaseProvider, "replica">;
  readonly accounts: Accounts | undefined;
  /** The address that the server listens on. What was decided for it about encryption and login holds for all ports. */
  readonly listensOn: string;
  readonly gate: AddressGate;
  readonly tlsListener: TlsListener | undefined;
  /** The environment in which this node dials others. */
  readonly amongNodes: Environment;
}
