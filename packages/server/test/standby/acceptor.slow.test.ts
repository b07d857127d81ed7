/** One node of a standby of three, whose peers are down. The test speaks for the peer b2. */
import { expect, test } from "vitest";
import { type PeerAnswer, type PeerRequest } from "../../src/calls/site-messages.ts";
import { type NextRole, type Promotion } from "../../src/timelines/site-record.ts";
import { type Sites, withSites } from "./sites-world.ts";

interface Peer {
  readonly sites: Sites;
  /** The role of b2. */
  readonly role: NextRole;
  /** The version of b1 at the beginning. */
  readonly version: number;
  readonly ask: (request: PeerRequest, from?: object) => Promise<PeerAnswer>;
  readonly promotionAt: (forkTs: number, isPlanned?: boolean) => Promotion;
}

function withPeer(body: (peer: Peer) => Promise<void>): Promise<void> {
  return withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.sleep(3000);
    const { name, role, diskId } = await sites.tell("b2", "b1");
    for (const host of ["b2", "b3"]) sites.kill(host);
    await sites.untilFollowing("b", "a");
    const { history, version } = sites.status("b1")!;
    await body({
      sites,
      role,
      version,
      ask: (request, from) => sites.tell("b1", { name, role, diskId, ...from }, request),
      promotionAt: (forkTs, isPlanned = false) => ({
        clusterId: forkTs % 1_000_000,
        history: [...history, { id: "new", forkTs }],
        forkTs,
        isPlanned,
        members: role.members,
        founders: [],
      }),
    });
  });
}

const promise = (ballot: number, epoch = 0) => ({ type: "promise", epoch, ballot }) as const;
const cancel = (ballot: number, fenceTs = 0) =>
  ({ type: "cancel", epoch: 0, ballot, fenceTs }) as const;
const accept = (ballot: number, promotion: Promotion, isTrial?: boolean) =>
  ({ type: "accept", epoch: 0, ballot, promotion, isTrial }) as const;

test("a node grants each request by the rules of Paxos, and saves its vote", () =>
  withPeer(async ({ sites, version, ask, promotionAt }) => {
    const [planned, forced] = [promotionAt(version, true), promotionAt(version)];
    const steps: [PeerRequest, isGranted: boolean, promised: number, accepted?: number][] = [
      [promise(5), true, 5],
      [promise(5), false, 5],
      [promise(6, 1), false, 5],
      [accept(4, forced), false, 5],
      [cancel(4), false, 5],
      [accept(5, forced, true), true, 5],
      [accept(5, planned), true, 5, 5],
      [accept(6, planned, true), true, 5, 5],
      [cancel(6, version - 1), true, 6],
      [accept(7, planned), true, 7, 7],
      [cancel(8, version), true, 8],
      [cancel(8), true, 8],
      [accept(9, planned), false, 8],
      [accept(9, forced), true, 9, 9],
      // A node cannot go back to an earlier fork, but the later ballot shows that its acceptance is void.
      [accept(10, promotionAt(version - 1)), false, 10],
      [{ type: "discard" }, false, 10],
    ];

    for (const [request, isGranted, promised, accepted] of steps) {
      const answer = await ask(request);
      const saved = answer.role.site.standby!;
      const found = [request, answer.isGranted, saved.promised, saved.accepted?.ballot];
      expect(found).toEqual([request, isGranted, promised, accepted]);
    }
    expect(sites.status("b1")).toMatchObject({ state: "promoting", version });
  }));

test("a node votes only for a standby of its own cluster and epoch, and only if it can save the vote", () =>
  withPeer(async ({ sites, role, ask }) => {
    const strangers = [
      { ...role, clusterId: role.clusterId + 1 },
      { ...role, site: { ...role.site, epoch: 1 } },
      { ...role, site: { ...role.site, standby: undefined } },
    ];

    for (const stranger of strangers)
      expect((await ask(promise(1), { role: stranger })).isGranted).toBe(false);
    sites.onDiskCall = (_host, { path, operation }) =>
      path.includes("node.json") && operation === "open"
        ? { type: "error", code: "DISK_FULL" }
        : undefined;

    expect((await ask(promise(1))).isGranted).toBe(false);
    expect(sites.logOf("b1")).toMatchObject([
      { message: "could not vote on a promotion request", fields: { request: "promise" } },
    ]);
  }));

test("a promise pauses a node until it is canceled, or has been abandoned for fifteen seconds", () =>
  withPeer(async ({ sites, version, ask }) => {
    await ask(promise(1));
    await sites.write("a");
    await sites.sleep(14_000);
    expect(sites.status("b1")).toMatchObject({ state: "promoting", version });
    await sites.sleep(4000);
    expect(sites.status("b1")).toMatchObject({
      state: "following",
      version: sites.status("a1")!.version,
    });

    await ask(promise(2));
    await ask(cancel(2));
    await sites.sleep(1000);

    expect(sites.status("b1")!.state).toBe("following");
  }));

test("a node catches up exactly to the fork that it accepts, and stays there also after a restart", () =>
  withPeer(async ({ sites, ask, promotionAt }) => {
    await ask(promise(1));
    await sites.write("a");
    const { version } = sites.status("a1")!;
    await sites.write("a");

    const answer = await ask(accept(1, promotionAt(version)));
    sites.crash("b1");
    await sites.restart("b1");
    await sites.sleep(30_000);

    expect(answer).toMatchObject({ isGranted: true, position: { timestamp: version } });
    expect(answer.catchUpTs).toBeUndefined();
    expect(sites.status("b1")).toMatchObject({ state: "promoting", version });
    await ask(cancel(2));
    await sites.untilFollowing("b", "a");
  }));

test("a catch-up to commits that nobody sends outlasts its vote, and fails after eight seconds", () =>
  withPeer(async ({ sites, version, ask, promotionAt }) => {
    const forkTs = version + 1;
    sites.kill("a1");

    const during = await ask(accept(1, promotionAt(forkTs)));
    await sites.sleep(3500);
    const late = sites.status("b1")!;
    await sites.sleep(1000);
    const after = await ask({ type: "state" });

    const cause = expect.stringContaining(`is catching up to version ${forkTs}, but is blocked: `);
    expect(during).toMatchObject({ isGranted: false, catchUpTs: forkTs, obstacle: cause });
    expect(late).toMatchObject({ state: "promoting", catchUp: { version: forkTs }, cause });
    expect(after.catchUpTs).toBeUndefined();
    expect(after.obstacle).toMatch(/^this node did not catch up: the connection was refused/);
  }));

test.each(["a cancellation", "fifteen seconds"])(
  "a promotion that a silent node may have accepted is completed by %s",
  (cause) =>
    withPeer(async ({ sites, version, ask, promotionAt }) => {
      const { diskId, role } = await ask({ type: "state" });
      const founders = [{ id: role.nodeId, diskId: diskId! }, ...role.site.standby!.disks];
      await ask(accept(1, { ...promotionAt(version), founders }));
      sites.cut();
      await sites.restart("b3");

      const canceling =
        cause === "a cancellation" && sites.site("b3").cancelPromotion(version, [diskId!]);

      expect(await Promise.resolve(canceling).catch(String)).toEqual(
        canceling && expect.stringContaining("the standby has already been promoted"),
      );
      await sites.untilPrimary("b");
      expect(sites.status("b3")!.history.at(-1)!.id).toBe("new");
    }),
);

test("a node remembers the latest disk of each peer, and tells it with its own", () =>
  withPeer(async ({ sites, ask }) => {
    const [own, ...others] = sites.status("b1")!.disks!;
    expect(others).toHaveLength(2);

    await ask({ type: "state" }, { diskId: "replaced" });
    await ask({ type: "state" }, { diskId: undefined });
    const { role } = await ask(cancel(1));

    expect(role.site.standby!.disks.map(({ id }) => id)).toEqual([3, 2]);
    expect(sites.status("b1")!.disks).toEqual([own, expect.toBeOneOf(others), "replaced"]);
  }));

test("a node joins a later epoch that lists it, and ignores an earlier one", () =>
  withPeer(async ({ sites, role, ask, version, promotionAt }) => {
    const epochAfter = async (site: object, members = role.members): Promise<number> => {
      await ask({ type: "state" }, { role: { ...role, members, site: { ...role.site, ...site } } });
      await sites.sleep(2000);
      return (await sites.tell("b1", "b2")).role.site.epoch;
    };

    expect(await epochAfter({ epoch: 2 }, role.members.slice(1))).toBe(0);
    expect(await epochAfter({ epoch: 2 })).toBe(2);
    expect(
      await epochAfter({ epoch: 1, standby: undefined, promotion: promotionAt(version) }),
    ).toBe(2);

    expect(sites.status("b1")).toMatchObject({ role: "standby", state: "following" });
    expect(sites.logOf("b1")).toEqual([]);
  }));

test("a node that a promotion does not name stays out, gives no vote, and cannot cancel it", () =>
  withPeer(async ({ sites, role, ask, version, promotionAt }) => {
    const promotion = promotionAt(version, true);

    await ask(
      { type: "state" },
      { role: { ...role, site: { epoch: 0, departures: [], promotion } } },
    );

    expect((await ask(promise(1))).isGranted).toBe(false);
    expect(sites.status("b1")!.state).toBe("conflict");
    await expect(sites.site("b1").cancelPromotion(version, [])).rejects.toThrow(
      "already been promoted",
    );
    expect(await sites.promote("b1")).toEqual({
      timeline: "new",
      forkVersion: version,
      isPlanned: true,
    });
    expect(sites.status("a1")!.role).toBe("primary");
  }));
