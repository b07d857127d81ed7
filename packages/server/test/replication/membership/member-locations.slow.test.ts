import { type NodeLocation } from "@kvs/protocol";
import { expect, test } from "vitest";
import {
  checkLocation,
  locationOf,
  preferredRegionOf,
} from "../../../src/replication/membership/location.ts";
import { type ClusterWorld, withNodes } from "../cluster-world.ts";
import { join } from "../growth.ts";

function locationsAt({ node }: ClusterWorld, name: string): Record<string, NodeLocation> {
  const { members } = node(name).status();
  return Object.fromEntries(members.map((member) => [member.name, locationOf(member)]));
}

async function untilAllKnow(world: ClusterWorld, locations: Record<string, NodeLocation>) {
  const wanted = JSON.stringify(locations);
  const names = Object.keys(locations);
  await world.until(() => names.every((at) => JSON.stringify(locationsAt(world, at)) === wanted));
  for (const name of names) expect(locationsAt(world, name)).toEqual(locations);
}

test("every node learns where founders, joined nodes and witnesses are", async () => {
  const locations = {
    n1: { region: "eu", zone: "a" },
    n2: { region: "eu", zone: "b" },
    n3: { region: "us" },
    n4: { zone: "c" },
  };
  const options = { names: ["n1", "n2"], spares: ["n3", "n4"], locations };
  await withNodes({ ...options, membership: { replicationFactor: 2 } }, async (world) => {
    await join(world, "n3");
    await join(world, "n4");

    await untilAllKnow(world, locations);
    await world.until(() => world.node("n3").status().role === "witness");
  });
});

test("a restart gives a follower or the leader a location, another one, or none", async () => {
  const locations: Record<string, NodeLocation> = { n1: {}, n2: {}, n3: {} };
  await withNodes({ locations }, async (world) => {
    for (const location of [{ region: "eu", zone: "a" }, { region: "us" }, {}]) {
      const leader = await world.leader();
      for (const name of [leader === "n1" ? "n2" : "n1", leader]) {
        locations[name] = location;
        world.kill(name);
        await world.restart(name);
        await untilAllKnow(world, locations);
      }
    }
  });
});

test("the preferred region is the one that most members name, whoever leads", () => {
  const [eu, us] = [{ preferredRegion: "eu" }, { preferredRegion: "us" }];

  expect(preferredRegionOf([{}, {}])).toBeUndefined();
  expect(preferredRegionOf([{}, {}, us])).toBe("us");
  expect(preferredRegionOf([eu, us, us])).toBe("us");
  expect([preferredRegionOf([us, eu]), preferredRegionOf([eu, us])]).toEqual(["eu", "eu"]);
});

test("a name with other characters is refused, and an empty one is none", () => {
  expect(() => checkLocation({ zone: "eu/a" })).toThrow('invalid region or zone name "eu/a"');
  expect(checkLocation({ region: "", zone: "us-east-1a" })).toEqual({ zone: "us-east-1a" });
});
