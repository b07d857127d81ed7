import { type HttpResponse, KvsError, type Network } from "@kvs/env";
import { expect, test } from "vitest";
import {
  PeerFinder,
  type PeerFinderDependencies,
} from "../../../src/replication/membership/peer-finder.ts";
import { Roster } from "../../../src/replication/membership/roster.ts";
import { withNodes } from "../cluster-world.ts";

test("a member that answers only at its IP address is dialled there, and keeps its name for clients", async () => {
  await withNodes({ names: ["n1", "n2"] }, async (world) => {
    await world.leader();
    const { clusterId, members } = world.node("n1").status();
    const roster = new Roster(1, clusterId, members);
    const { network: real } = world.environment;
    let answersAt = "10.0.0.2:5000";
    const request: Network["request"] = (url, options): Promise<HttpResponse> =>
      url.includes(answersAt)
        ? real.request("http://n2:5000/cluster", options)
        : Promise.reject(new KvsError("NET_UNREACHABLE", "no such name", { outcome: "none" }));
    const finder = new PeerFinder({
      environment: { ...world.environment, network: { request } as Network },
      node: { role: "leader", leader: 1, configuration: { learners: [], witnesses: [] } },
      roster,
      quorum: { isActive: () => false },
      founders: () => undefined,
      told: ["10.0.0.2:5000"],
    } as unknown as PeerFinderDependencies);

    await world.until(() => roster.peerUrl(2) === "ws://10.0.0.2:5000/peer");
    expect([roster.hint(2)?.address, roster.foundAt(2)]).toEqual(["n2:5000", undefined]);

    answersAt = "n2:5000";
    await world.until(() => roster.peerUrl(2) === "ws://n2:5000/peer");
    await finder.close();
  });
});
