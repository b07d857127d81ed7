import { type Environment } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { type DiskCall, type DiskVerdict, type Simulation } from "@kvs/sim";
import { expect } from "vitest";
import {
  NodeSource,
  type NodeSourceOptions,
  type SourceLogin,
} from "../../src/follow/node-source.ts";
import { type StreamFollower } from "../../src/follow/stream-follower.ts";
import { FollowerNode, type FollowerNodeOptions } from "../../src/nodes/follower-node.ts";
import { Server } from "../../src/server/server.ts";
import { type ServerOptions } from "../../src/server/server-options.ts";
import {
  type ClusterWorld,
  type ClusterWorldOptions,
  withNodes,
} from "../replication/cluster-world.ts";

export interface FollowerSetup extends Partial<Omit<FollowerNodeOptions, "sources" | "store">> {
  /** The hosts that it follows, in order. */
  readonly of: readonly string[];
  readonly login?: SourceLogin;
  readonly tls?: NodeSourceOptions["tls"];
  readonly store?: Partial<FollowerNodeOptions["store"]>;
  readonly server?: Partial<ServerOptions>;
  readonly onDiskCall?: (call: DiskCall) => DiskVerdict | undefined;
  /** Changes the environment of its program. */
  readonly program?: (environment: Environment) => Environment;
}

/** A cluster, and followers on hosts of their own. */
export interface FollowWorld extends ClusterWorld {
  /** Starts a follower with a server, or starts it again after a power cut, and waits until it listens. */
  readonly start: (name: string, setup: FollowerSetup) => Promise<void>;
  readonly followerNode: (name: string) => FollowerNode;
  readonly follower: (name: string) => StreamFollower;
  /** The database "app" of a follower. */
  readonly followed: (name: string) => Promise<HostedDatabase>;
  /** Waits until a follower has all that a node has applied now. */
  readonly caughtUp: (name: string, node: string) => Promise<void>;
  /** The server of a follower. */
  readonly server: (name: string) => Server;
  /** Expects that a follower comes to have the keys and versions of a node's database "app". */
  readonly expectSame: (name: string, node: string) => Promise<void>;
  /** How many copies a follower has installed in its directory. */
  readonly copies: (name: string) => number;
}

export function withFollowers(
  options: ClusterWorldOptions,
  body: (world: FollowWorld) => Promise<void>,
): Promise<Simulation> {
  return withNodes(options, (world) => {
    const nodes = new Map<string, FollowerNode>();
    const servers = new Map<string, Server>();
    const setups = new Map<string, FollowerSetup>();
    const follower = (name: string): StreamFollower => nodes.get(name)!.follower;
    const start = async (name: string, setup: FollowerSetup): Promise<void> => {
      const isNew = !setups.has(name);
      setups.set(name, setup);
      nodes.delete(name);
      const main = async (environment: Environment): Promise<void> => {
        const [node, server] = await serve(
          setup.program?.(environment) ?? environment,
          name,
          setup,
        );
        nodes.set(name, node);
        servers.set(name, server);
      };
      const onDiskCall = (call: DiskCall) => setups.get(name)!.onDiskCall?.(call);
      if (isNew) world.simulation.addHost(name, { main, onDiskCall });
      else {
        world.simulation.host(name).crash();
        world.simulation.host(name).restart(main);
      }
      await world.until(() => nodes.has(name));
    };
    const caughtUp = (name: string, node: string): Promise<void> => {
      const { publishedTs } = world.node(node).store;
      return world.until(() => follower(name).version >= publishedTs);
    };
    return body({
      ...world,
      start,
      follower,
      followerNode: (name) => nodes.get(name)!,
      followed: (name) => nodes.get(name)!.open("app"),
      caughtUp,
      server: (name) => servers.get(name)!,
      expectSame: async (name, node) => {
        const entries = await entriesOf(await world.app(node));
        await caughtUp(name, node);
        expect(await entriesOf(follower(name).engine.database("app"))).toEqual(entries);
      },
      copies: (name) => Number(/\d*$/.exec(follower(name).statePath)![0]),
    });
  });
}

async function entriesOf({ kv }: HostedDatabase): Promise<unknown[]> {
  const entries: unknown[] = [];
  for await (const entry of kv.scan({})) entries.push(entry);
  return entries;
}

async function serve(
  environment: Environment,
  name: string,
  { of, login, tls, store, server, ...options }: FollowerSetup,
): Promise<[FollowerNode, Server]> {
  const node = await FollowerNode.open(environment, {
    ...options,
    name,
    store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20, ...store },
    sources: of.map((host) => new NodeSource(environment, { address: `${host}:5000`, login, tls })),
  });
  node.listensAt(`${name}:5000`);
  const serving = { databases: node, clusterControl: node, host: name, nodeId: name };
  return [node, await Server.start(environment, { ...serving, insecure: true, ...server })];
}
