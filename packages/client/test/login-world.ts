import { type Environment, type HttpResponse, type TraceFields, sleep } from "@kvs/env";
import { type LoginOptions, NetworkTls, ReplicatedNode, Server } from "@kvs/server";
import { Simulation, simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { type ClientOptions } from "../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";

export const ADMIN = { user: "root", password: "correct horse" } as const;

export interface LoginWorldOptions {
  /** Default: 1. They are called `n1`, `n2`, … */
  readonly nodes?: number;
  /** Default: `ADMIN` as the first administrator. */
  readonly login?: LoginOptions;
  /** With TLS, and without `insecure`. Default: false. */
  readonly isEncrypted?: boolean;
}

/** Real nodes, and a body that runs on the host `client`. */
export interface LoginWorld {
  readonly simulation: Simulation;
  readonly environment: Environment;
  /** Of the host `stranger`. */
  readonly stranger: Environment;
  /** The name of the node that led when the body began. */
  readonly leader: string;
  /** What the nodes have logged. */
  readonly log: readonly { node: string; message: string; fields: TraceFields | undefined }[];
  readonly url: (hosts?: string) => string;
  readonly connect: (options?: ClientOptions, hosts?: string) => Promise<ConnectedDatabase>;
  readonly get: (path: string, authorization?: string) => Promise<HttpResponse>;
  /** A series of the metrics, summed over the nodes. */
  readonly metric: (name: string) => number;
  readonly sleep: (ms: number) => Promise<void>;
}

export async function withLogins(
  options: LoginWorldOptions,
  body: (world: LoginWorld) => Promise<void>,
): Promise<void> {
  const { isEncrypted = false } = options;
  const { login = { firstAdministrator: { name: ADMIN.user, password: ADMIN.password } } } =
    options;
  const names = Array.from({ length: options.nodes ?? 1 }, (_, at) => `n${at + 1}`);
  const simulation = new Simulation({ seed: 1 });
  const running = new Map<string, { node: ReplicatedNode; server: Server }>();
  const log: LoginWorld["log"][number][] = [];
  for (const name of names) {
    simulation.addHost(name, {
      main: async (bare) => {
        const environment: Environment = {
          ...bare,
          trace: {
            isEnabled: () => true,
            event: (_level, _topic, message, fields) => log.push({ node: name, message, fields }),
          },
        };
        const tls = isEncrypted ? tlsOf(environment, name) : undefined;
        const node = await ReplicatedNode.open(environment, {
          cluster: {
            nodeName: name,
            nodes: names.map((host) => ({ name: host, host, port: 5000 })),
          },
          store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
          tls,
          onFailure: (error) => {
            throw error;
          },
        });
        const parts = { databases: node, clusterControl: node, peers: node, nodeId: name };
        const safety = { tls, login, insecure: !isEncrypted };
        const server = await Server.start(environment, { ...parts, ...safety, host: name });
        running.set(name, { node, server });
      },
    });
  }
  let stranger: Environment | undefined;
  simulation.addHost("stranger", {
    main: (environment) => Promise.resolve(void (stranger = environment)),
  });
  let isDone = false;
  simulation.addHost("client", {
    main: async (environment) => {
      const leader = (): string | undefined =>
        names.find((name) => running.get(name)?.node.raft.role === "leader");
      while (leader() === undefined) await sleep(environment.clock, 10);
      await sleep(environment.clock, 2000); // for the first administrator, or the code
      const s = isEncrypted ? "s" : "";
      const url = (hosts = names.join()): string => `kvs${s}://${hosts}/default`;
      await body({
        simulation,
        environment,
        stranger: stranger!,
        leader: leader()!,
        log,
        url,
        connect: (given, hosts) => connectWith(environment, url(hosts), given),
        get: (path, authorization) =>
          environment.network.request(`http${s}://n1:5000${path}`, {
            headers: new Map(authorization === undefined ? [] : [["authorization", authorization]]),
          }),
        metric: (name) =>
          [...running.values()]
            .map(({ server }) =>
              Number(new RegExp(`^${name} (.*)$`, "m").exec(server.metrics())![1]),
            )
            .reduce((sum, value) => sum + value),
        sleep: (ms) => sleep(environment.clock, ms),
      });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 3_600_000 });
  if (!isDone) throw new Error("the body did not end within a virtual hour");
}

export function nodeCertificate(name: string): string {
  const alternativeNames = [`DNS:${name}`, `URI:kvs://node/${name}`];
  return simulatedCertificate({ commonName: name, alternativeNames });
}

function tlsOf(environment: Environment, name: string): NetworkTls {
  const credentials = simulatedCredentials(nodeCertificate(name));
  return new NetworkTls(environment, { encryption: "required", credentials });
}
