import { expect, test } from "vitest";
import { type ClusterControl, SoleNode } from "../../src/nodes/cluster-control.ts";
import { followerStatusOf, roleOf } from "../../src/nodes/node-role.ts";
import { withNodes } from "../replication/cluster-world.ts";
import { withSites } from "../standby/sites-world.ts";

/** The control of a program: a plain object with the required members, and these. */
function ownControl(members: Partial<ClusterControl> = {}): ClusterControl {
  const sole = new SoleNode("n1", () => "n1:5000");
  return {
    status: () => sole.status(),
    transferLeadership: () => sole.transferLeadership(),
    addNode: () => sole.addNode(),
    joinCluster: () => sole.joinCluster(),
    leaveCluster: () => sole.leaveCluster(),
    ...members,
  };
}

test("a node of a cluster is a member, and follows no stream of commits", () =>
  withNodes({ names: ["n1"] }, async (world) => {
    const role = roleOf(world.node(await world.leader()));

    expect([role.type, role.isLeading]).toEqual(["member", true]);
    expect(followerStatusOf(role)).toBeUndefined();
  }));

test("a node of a second site is a standby", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const role = roleOf(sites.node("b1")!);

    expect([role.type, role.isLeading]).toEqual(["standby", false]);
    expect(followerStatusOf(role)?.()).toHaveProperty("state");
  }));

test("a program's control without optional members gets their defaults", async () => {
  const role = roleOf(ownControl());

  expect(role).toMatchObject({ type: "sole", isLeading: true, membersVersion: 0 });
  expect([role.site, role.storageFigures, role.backupStatus()]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(await role.whyNotReady()).toBeUndefined();
});

test("a program's control is a read replica if it has any member of one", () => {
  let unlistedCount = 0;
  const role = roleOf(ownControl({ unlist: () => void unlistedCount++ }));

  if (role.type === "read-replica") {
    role.gatewayListens("mongodb", "n1:27017");
    role.unlist();
  }

  expect([role.type, unlistedCount]).toEqual(["read-replica", 1]);
  expect(roleOf(ownControl({ replicaAddress: "r1:5000" })).type).toBe("read-replica");
});

test("a role shows what its control says at the moment", async () => {
  const control = { ...ownControl(), membersVersion: 1, isLeading: true };
  const role = roleOf(control);

  Object.assign(control, { membersVersion: 2, isLeading: false, whyNotReady: () => "it rests" });

  expect(role).toMatchObject({ membersVersion: 2, isLeading: false });
  expect(await role.whyNotReady()).toBe("it rests");
});
