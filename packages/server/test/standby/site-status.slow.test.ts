/** What the nodes of both sites tell an administrator: their status, their refusals and their log. */
import { KvsError } from "@kvs/env";
import { type StandbyRequest, type StandbyStatus } from "@kvs/protocol";
import { describe, expect, test } from "vitest";
import { NodeSource } from "../../src/index.ts";
import { type OtherSite } from "../../src/standby/other-site.ts";
import { type Sites, withSites } from "./sites-world.ts";

const ONE_EACH = { a: 1, b: 1 };
const CALL_OFF = "; to cancel the switchover, run kvsctl standby promote on this cluster";
const NO_STATUS = "cannot get the status of the other site: ";

const refusal = (text: string) => ({
  code: "PROMOTION_REFUSED",
  message: expect.stringContaining(text),
});
const failure = (code: string, outcome: "none" | "unknown", retryable: boolean) =>
  new KvsError(code, "it failed", { outcome, retryable });

/** Stands between a node and the other site. It may answer a request itself, or pass it on. */
type Relay = (
  host: string,
  request: StandbyRequest,
  passOn: () => Promise<unknown>,
) => Promise<unknown>;

function withRelay(
  body: (sites: Sites, use: (relay: Relay) => void) => Promise<void>,
): Promise<void> {
  let relay: Relay = (_host, _request, passOn) => passOn();
  return withSites(
    {
      ...ONE_EACH,
      standbyOf: (host, environment): OtherSite => ({
        name: "the other",
        sources() {
          const source = new NodeSource(environment, {
            address: host === "a1" ? "b1:5000" : "a1:5000",
          });
          const ask = source.ask.bind(source);
          source.ask = ((request: StandbyRequest, timeoutMs?: number) =>
            relay(host, request, () => ask(request, timeoutMs))) as never;
          return [source];
        },
      }),
    },
    (sites) => body(sites, (given) => (relay = given)),
  );
}

function fence(sites: Sites, host = "a1"): Promise<number> {
  const { history, disks } = sites.status("b1")!;
  return sites.site(host).fence({ timeline: history.at(-1)!.id, disks: disks! });
}

async function restartAlone(sites: Sites, host: string): Promise<void> {
  sites.kill(host);
  sites.dropFlag(host);
  await sites.restart(host);
  await sites.sleep(1000);
}

describe("a primary", () => {
  test("refuses the commands that are meant for a standby or a fenced cluster", () =>
    withSites(ONE_EACH, async (sites) => {
      const site = sites.site("a1");

      await expect(sites.promote("a1")).rejects.toMatchObject(
        refusal("this cluster is the primary"),
      );
      await expect(site.cancelPromotion(1, [])).rejects.toMatchObject(refusal("is not a standby"));
      expect(await site.discardDiverged()).toBe(false);
      await fence(sites);
      await expect(site.promote({ isForced: true, isBack: false })).rejects.toMatchObject(
        refusal("the request was meant for its standby"),
      );
      await expect(site.discardDiverged()).rejects.toMatchObject(
        refusal("until kvs://b1:5000 is the primary: it has not been promoted"),
      );
      await restartAlone(sites, "a1");

      await expect(sites.site("a1").discardDiverged()).rejects.toMatchObject(
        refusal("has no primary"),
      );
      await expect(sites.promote("a1")).rejects.toMatchObject(refusal("cannot contact it without"));
      expect(sites.status("a1")).toMatchObject({
        otherSite: undefined,
        cause: `to replicate from the new primary, start each node with --standby-of URL${CALL_OFF}`,
      });
      const result = await sites.promote("a1", true);
      expect([result.isPlanned, await sites.promote("a1")]).toEqual([false, result]);
    }));

  test("has a status while its fence is being committed", () =>
    withSites(ONE_EACH, async (sites) => {
      await sites.untilFollowing("b", "a");
      await restartAlone(sites, "a1");
      sites.simulation.host("a1").configureDisk({ syncMicros: 50_000 });

      const fencing = fence(sites);
      await sites.sleep(10);

      expect(sites.status("a1")).toMatchObject({ state: "waiting" });
      await fencing;
    }));

  test("that is fenced leaves discarding to its leader", () =>
    withSites({ a: 3, b: 1 }, async (sites) => {
      const leader = await sites.leader("a");
      await fence(sites, leader);
      await sites.sleep(1000);

      const follower = sites.site(leader === "a1" ? "a2" : "a1");

      await expect(follower.discardDiverged()).rejects.toMatchObject({ code: "NOT_LEADER" });
    }));

  test("says why it waits, logs each cause once, and asks more often while it is fenced", () =>
    withRelay(async (sites, use) => {
      await sites.sleep(3000);
      const before = sites.logOf("a1").length;
      const observe = async (isReachable: boolean): Promise<unknown[]> => {
        let count = 0;
        use(async (host, request, passOn) => {
          if (host !== "a1" || request.type !== "standbyStatus") return passOn();
          count++;
          if (isReachable) return sites.status("b1");
          throw failure("NET_REFUSED", "none", true);
        });
        await sites.sleep(10_000);
        const { state, cause } = sites.status("a1")!;
        return [state, cause, 5 * Math.round(count / 5)];
      };

      expect(await observe(false)).toEqual(["active", `${NO_STATUS}it failed`, 5]);
      expect(await observe(true)).toEqual(["active", undefined, 5]);
      const version = await fence(sites);
      const waiting = `the standby has not been promoted yet${CALL_OFF}`;
      expect(await observe(true)).toEqual(["waiting", waiting, 50]);
      expect(await observe(false)).toEqual(["waiting", `${NO_STATUS}it failed${CALL_OFF}`, 50]);
      await sites.promote("a1");

      expect(sites.logOf("a1").slice(before)).toMatchObject([
        { message: `${NO_STATUS}it failed`, fields: { state: "active" } },
        { message: "this cluster is now fenced and refuses writes", fields: { version } },
        { message: waiting, fields: { state: "waiting" } },
        { message: `${NO_STATUS}it failed${CALL_OFF}` },
        {
          message: "the fence was lifted; this cluster accepts writes again",
          fields: { isForced: false },
        },
      ]);
    }));

  test("that finds another primary names the way out, and keeps taking writes", () =>
    withRelay(async (sites, use) => {
      const asked = new Set<string>();
      use((_host, { type }, passOn) => (asked.add(type), passOn()));
      await fence(sites);
      await sites.promote("a1");
      expect(asked).not.toContain("fence");
      const { history } = sites.status("a1")!;
      const cases: [StandbyStatus["history"], string][] = [
        [[{ id: "unrelated", forkTs: 0 }], "its data is unrelated to this cluster's"],
        [history.slice(0, 1), "restart it with --standby-of, so that it fences itself"],
        [
          history.with(1, { ...history[1]!, id: "rival" }),
          "stop one of the two sites, save its commits with kvsctl standby export",
        ],
      ];

      for (const [other, advice] of cases) {
        use(async (host, _request, passOn) =>
          host === "a1" ? { role: "primary", history: other, version: 1 } : passOn(),
        );
        await sites.sleep(3000);
        expect(sites.status("a1")).toMatchObject({
          role: "primary",
          state: "conflict",
          cause: expect.stringContaining(`the other site also accepts writes: ${advice}`),
        });
      }
    }));

  test.each([
    [true, 1],
    [false, 0],
  ])("that is forced back fences the other site only if that is related: %s", (isRelated, count) =>
    withRelay(async (sites, use) => {
      await fence(sites);
      const history = isRelated ? sites.status("a1")!.history : [{ id: "unrelated", forkTs: 0 }];
      const fences: unknown[] = [];
      use(async (_host, request) => {
        if (request.type === "standbyStatus") return { role: "primary", history, version: 1 };
        if (request.type === "fence") fences.push(request.standby);
        throw failure("PROMOTION_REFUSED", "none", false);
      });

      expect(await sites.promote("a1", true)).toMatchObject({ isPlanned: false });

      expect(fences).toEqual([{ timeline: history.at(-1)!.id, disks: [] }].slice(0, count));
    }),
  );
});

describe("a standby", () => {
  test("has the primary's timelines and version, and refuses the commands that are meant for a primary", () =>
    withSites(ONE_EACH, async (sites) => {
      const site = sites.site("b1");
      const { history, version } = sites.status("a1")!;

      expect(site.status()).toEqual({
        nodeName: "b1",
        role: "standby",
        state: "following",
        history,
        version,
        otherSite: "kvs://a1:5000",
        lagMs: expect.any(Number),
        disks: [expect.any(String)],
      });
      await expect(fence(sites, "b1")).rejects.toMatchObject(refusal("is also a standby"));
      await expect(site.promote({ isForced: true, isBack: true })).rejects.toMatchObject(
        refusal("has just become a standby"),
      );
      expect(await site.discardDiverged()).toBe(false);
    }));

  test("without the primary's address says so, and is promoted only by force", () =>
    withSites(ONE_EACH, async (sites) => {
      await restartAlone(sites, "b1");
      const { cause, version } = sites.status("b1")!;

      await expect(sites.promote("b1")).rejects.toMatchObject(
        refusal("because this node was started without --standby-of"),
      );
      await sites.promote("b1", true);
      await sites.leader("b");

      expect(cause).toContain("this standby was started without --standby-of");
      expect(sites.logOf("b1")).toMatchObject([
        {
          message: "forcing the promotion",
          fields: { error: expect.stringContaining("cannot be fenced") },
        },
        {
          message: expect.stringContaining("was promoted"),
          fields: { fork: version, planned: false },
        },
      ]);
      expect(await sites.promote("b1")).toMatchObject({ forkVersion: version, isPlanned: false });
    }));

  test("whose primary is gone says how old its newest commit is", () =>
    withSites(ONE_EACH, async (sites) => {
      await sites.write("a");
      await sites.untilFollowing("b", "a");
      sites.kill("a1");
      await sites.sleep(42_000);
      const { version, cause } = sites.status("b1")!;

      await expect(sites.promote("b1")).rejects.toThrow(
        new RegExp(`because it is unreachable: .* version ${version}, 42\\.\\d s old`),
      );
      expect(cause).toContain("the connection was refused");
    }));

  test("without data is not promoted, not even by force", () =>
    withSites(ONE_EACH, async (sites) => {
      sites.kill("a1");
      sites.loseDisk("b1");
      await sites.restart("b1");

      for (const isForced of [false, true])
        await expect(sites.promote("b1", isForced)).rejects.toMatchObject(
          refusal("has no data yet"),
        );

      await sites.restart("a1");
      await sites.expectPrimary("a", "b");
    }));

  test.each<[Partial<StandbyStatus>, string]>([
    [{ role: "standby" }, "because the other is also a standby"],
    [
      { version: 2 ** 52 },
      "too far behind for a quick switchover (lagging: this node); try again later",
    ],
  ])("does not fence a site whose status has %j", (status, text) =>
    withRelay(async (sites, use) => {
      use(async (host, _request, passOn) =>
        host === "b1" ? { ...sites.status("a1"), ...status } : passOn(),
      );

      await expect(sites.promote("b1")).rejects.toMatchObject(refusal(text));

      expect(sites.status("a1")!.role).toBe("primary");
    }),
  );

  test.each([
    { error: failure("NOT_LEADER", "none", true), failures: 19, tries: 20, end: "promoted" },
    { error: failure("NET_CLOSED", "unknown", false), failures: 1, tries: 2, end: "promoted" },
    {
      error: failure("FORBIDDEN", "none", false),
      failures: 1,
      tries: 1,
      end: "cannot be fenced, because it failed",
    },
    {
      error: failure("NOT_LEADER", "none", true),
      failures: 20,
      tries: 20,
      end: "has not confirmed that it is fenced",
    },
  ])("asks $tries times for a fence that fails $failures times with $error.code", (given) =>
    withRelay(async (sites, use) => {
      let tries = 0;
      use((_host, { type }, passOn) =>
        type === "fence" && ++tries <= given.failures ? Promise.reject(given.error) : passOn(),
      );

      const end = await sites.promote("b1").then(() => "promoted", String);

      expect([tries, end]).toEqual([given.tries, expect.stringContaining(given.end)]);
    }),
  );

  test("that does not get the fence says how to go on or back", () =>
    withRelay(async (sites, use) => {
      use((_host, { type }, passOn) =>
        type === "fence" ? passOn().then(() => 2 ** 52) : passOn(),
      );

      await expect(sites.promote("b1")).rejects.toMatchObject({
        code: "PROMOTION_UNFINISHED",
        outcome: "unknown",
        message: expect.stringMatching(
          /last commits have not reached the standby.*or cancel the switchover/,
        ),
      });
    }));

  test("that is closed while it waits for the primary ends even a forced command", () =>
    withRelay(async (sites, use) => {
      use((_host, { type }, passOn) =>
        type === "fence" ? Promise.reject(failure("NOT_LEADER", "none", true)) : passOn(),
      );
      const end = sites.promote("b1", true).catch(String);
      await sites.sleep(1000);

      await sites.stop("b1");

      expect(await end).toContain("the node has shut down");
      expect(sites.logOf("b1")).toEqual([]);
    }));
});

test("the permission to discard commits ends once the nodes follow the new primary", () =>
  withSites({ a: 2, b: 1 }, async (sites) => {
    const link = sites.cut();
    await sites.write("a");
    await sites.promote("b1", true);
    link.heal();
    const leader = await sites.raftLeader("a");
    await sites.until(() => sites.status(leader)!.state === "diverged");
    await expect(sites.promote(leader)).rejects.toMatchObject(refusal("has already been promoted"));

    await sites.site(leader).discardDiverged();
    await sites.untilFollowing("a", "b");
    await sites.sleep(2000);

    const timeline = sites.status("b1")!.history.at(-1)!.id;
    const departures = [{ mayDiscard: true, discardsFor: timeline }];
    expect(await sites.tell("a1", "a2")).toMatchObject({
      feed: "ready",
      role: { site: { epoch: 1, departures, standby: { mayDiscard: false } } },
    });
    expect(sites.logOf("a1").at(-1)).toMatchObject({
      message: "this node is becoming a standby node",
    });
  }));

test("the first copy of a standby crosses the remote link once", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    const { network, random } = sites.simulation;
    await (await sites.app("a1")).kv.put("large", random.fill(new Uint8Array(300_000)));
    const hosts = sites.hosts("b");
    for (const host of hosts) sites.loseDisk(host);
    const before = hosts.map((host) => network.bytesSent("a1", host));

    await Promise.all(hosts.map((host) => sites.restart(host)));
    await sites.untilFollowing("b", "a");

    const copied = hosts.filter(
      (host, at) => network.bytesSent("a1", host) - before[at]! > 300_000,
    );
    expect(copied).toEqual(["b1"]);
  }));

test("an old primary that cannot save its role as a standby reports the cause, and follows once its disk works", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    sites.onDiskCall = (host, { path, operation }) =>
      host === "a1" && path.includes("node.json") && operation === "open"
        ? { type: "error", code: "DISK_FULL" }
        : undefined;

    await sites.promote("b1");

    const cause = /cannot save its role as a standby: .*no space is left/;
    await sites.until(() => sites.logOf("a1").some(({ message }) => cause.test(message)));
    expect(sites.status("a1")!.cause).toMatch(cause);
    sites.onDiskCall = undefined;
    await sites.expectPrimary("b", "a");
  }));
