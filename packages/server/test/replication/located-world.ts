import { decodeUtf8 } from "@kvs/codec/internal";
import { type NodeLocation } from "@kvs/protocol";
import { type ClusterWorld, type ClusterWorldOptions, withNodes } from "./cluster-world.ts";
import { join } from "./growth.ts";

export interface LocatedOptions extends ClusterWorldOptions {
  /** Of n1, n2, …, as `region/zone`; either may be empty. */
  readonly places: readonly string[];
  /** How many found the cluster; the others join before the body runs. Default: 3. */
  readonly founders?: number;
  /** By node, as `places`. */
  readonly preferred?: readonly string[];
}

/** A cluster whose nodes have locations. All links are short until the body places the hosts. */
export async function withLocations(
  options: LocatedOptions,
  body: (world: ClusterWorld) => Promise<void>,
): Promise<void> {
  const { places, founders = 3, preferred = [], ...others } = options;
  const all = places.map((_, at) => `n${at + 1}`);
  const locations: Record<string, NodeLocation> = {};
  for (const [at, name] of all.entries()) {
    const [region = "", zone = ""] = places[at]!.split("/");
    locations[name] = { region, zone, preferredRegion: preferred[at] ?? "" };
  }
  const [names, spares] = [all.slice(0, founders), all.slice(founders)];
  await withNodes({ ...others, names, spares, locations }, async (world) => {
    for (const name of spares) await join(world, name);
    await body(world);
  });
}

/** The names of the voters and witnesses, as a node knows them. */
export function votersAt({ node }: ClusterWorld, name: string): string[] {
  const { members } = node(name).status();
  return members
    .filter(({ role }) => role === "voter" || role === "witness")
    .map((each) => each.name);
}

/** Lets a node lead. */
export async function lead({ node, leader, until }: ClusterWorld, name: string): Promise<void> {
  await node(await leader()).transferLeadership(name);
  await until(() => node(name).isLeading);
}

export async function getPage(
  { environment }: ClusterWorld,
  name: string,
  path: string,
): Promise<string> {
  const { body } = await environment.network.request(`http://${name}:5000${path}`, {
    maxBodyBytes: 1 << 20,
  });
  return decodeUtf8(body!);
}
