import { type HostedDatabase } from "@kvs/protocol";
import { type ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { REPAIR_KEY } from "../../src/replication/repair-permit.ts";
import { CLUSTER_DATABASE } from "../../src/replication/membership/membership-store.ts";
import { type ClusterWorld } from "../replication/cluster-world.ts";
import { type RowFault, spoilRow } from "./spoil.ts";

export const SECRET = "the secret of this repair";
export const RIGHT = "the right value";
export const LOCAL = { consistency: "local" } as const;

export interface Roles {
  readonly leader: string;
  /** The follower that may take a copy for `SECRET`. */
  readonly odd: string;
  readonly other: string;
  readonly kv: HostedDatabase["kv"];
  readonly order: { readonly sources: readonly string[]; readonly secret: string };
}

/** Writes the key "m", with enough other keys that its page holds no rows of the cluster, and spoils it on one follower. */
export async function prepare(world: ClusterWorld, fault?: RowFault): Promise<Roles> {
  const leader = await world.leader();
  const [odd, other] = ["n1", "n2", "n3"].filter((name) => name !== leader) as [string, string];
  const { kv } = await world.app(leader);
  await permit(world.node(leader), odd);
  await fill(kv);
  for (const name of [odd, other]) await (await world.app(name)).kv.get("m");
  if (fault) await spoilRow(world.node(odd), fault, RIGHT, () => kv.put("a", 1));
  return { leader, odd, other, kv, order: { sources: [`${other}:5000`], secret: SECRET } };
}

export async function fill(kv: HostedDatabase["kv"]): Promise<void> {
  const keys = Array.from({ length: 60 }, (_, at) => `${at % 2 === 0 ? "b" : "x"}${at}`);
  await Promise.all(keys.map((key) => kv.put(key, key.padEnd(400, "."))));
  await kv.put("m", RIGHT);
}

export async function permit(leader: ReplicatedNode, node: string): Promise<void> {
  const { kv } = leader.accounts.leaderEngine().database(CLUSTER_DATABASE);
  await kv.put(REPAIR_KEY, { node, secret: SECRET });
}

/** Keys, values and versions. */
export async function entriesOf(database: Promise<HostedDatabase>): Promise<unknown[]> {
  const entries: unknown[] = [];
  for await (const entry of (await database).kv.scan({})) entries.push(entry);
  return entries;
}
