/**
 * Each subset of the nodes loses power at each step of a promotion. The nodes that are left try to finish it, the same nodes
 * fail once more while they recover, and in the end all nodes agree on one primary with all writes.
 *
 * A case takes most of a second. So each step takes its turn with one subset, and with all of them in the deep run.
 * promotion.slow.test.ts tries all subsets at all steps of the ballots alone.
 */
import { isKvsError } from "@kvs/env";
import { subsetsInTurn, subsetsOf } from "@kvs/sim/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { NodeFile } from "../../src/replication/membership/node-file.ts";
import { type Sites, withSites } from "./sites-world.ts";

/** The steps that a node makes durable in its `node.json`, and the fence, which is a commit of the primary. */
type Step = "fenced" | "promised" | "accepted" | "promoted" | "reopened" | "demoted";

/** Hears of each step after it is durable, and before the node answers or acts on it. */
let onStep: ((step: Step) => void) | undefined;

beforeEach(() => {
  // oxlint-disable-next-line typescript/unbound-method -- each is called with its file below
  const { setSite, setNextRole, takeNextRole } = NodeFile.prototype;
  vi.spyOn(NodeFile.prototype, "setSite").mockImplementation(async function (this: NodeFile, site) {
    const before = this.site?.standby;
    await setSite.call(this, site);
    if (site.standby?.accepted !== undefined && before?.accepted === undefined)
      onStep?.("accepted");
    else if (site.standby?.promised !== before?.promised) onStep?.("promised");
  });
  vi.spyOn(NodeFile.prototype, "setNextRole").mockImplementation(async function (
    this: NodeFile,
    role,
  ) {
    await setNextRole.call(this, role);
    onStep?.(role.site.promotion === undefined ? "demoted" : "promoted");
  });
  vi.spyOn(NodeFile.prototype, "takeNextRole").mockImplementation(async function (this: NodeFile) {
    const isPromoted = this.nextRole?.site.promotion !== undefined;
    await takeNextRole.call(this);
    if (isPromoted) onStep?.("reopened");
  });
});
afterEach(() => {
  onStep = undefined;
  vi.restoreAllMocks();
});

/** A moment of a promotion: so many nodes have taken this step. */
interface Moment {
  readonly step: Step;
  readonly count: number;
}

const BALLOT: readonly Moment[] = [
  { step: "promised", count: 1 },
  { step: "accepted", count: 1 },
  { step: "accepted", count: 2 }, // the promotion is decided, and no node knows that
  { step: "promoted", count: 1 },
  { step: "reopened", count: 1 },
];

const SWITCH: readonly Moment[] = [
  { step: "fenced", count: 1 },
  ...BALLOT,
  { step: "demoted", count: 1 },
];
const STANDBY = ["b1", "b2", "b3"];

/** Starts a promotion of a site, and cuts the power of the victims at a moment. It throws if that moment does not come. */
async function crashAt(
  sites: Sites,
  { to, isForced = false }: { readonly to: string; readonly isForced?: boolean },
  { step, count }: Moment,
  victims: readonly string[],
): Promise<void> {
  const state = { left: count, hasCrashed: false };
  const crash = (): void => {
    for (const victim of victims) sites.crash(victim);
    state.hasCrashed = true;
  };
  onStep = (taken) => {
    if (taken === step && --state.left === 0) void sites.sleep(0).then(crash);
  };
  void sites.promote(`${to}1`, isForced).catch(ignoreFailure);
  if (step === "fenced")
    await sites
      .until(() => allHosts(sites).some((host) => sites.status(host)?.role === "fenced"))
      .then(crash);
  await sites.until(() => state.hasCrashed);
  onStep = undefined;
}

/** Starts the victims, and cuts their power again at the next step of any node, or when the command has no more steps. */
async function crashInRecovery(
  sites: Sites,
  victims: readonly string[],
  command: () => Promise<boolean>,
): Promise<void> {
  const state = { isDue: false };
  for (const host of victims) await sites.restart(host);
  const stepped = Promise.withResolvers<void>();
  onStep = () => {
    if (!state.isDue) void sites.sleep(0).then(stepped.resolve);
    state.isDue = true;
  };
  await Promise.race([stepped.promise, command()]);
  onStep = undefined;
  if (!state.isDue) return;
  for (const host of victims) sites.crash(host);
  for (const host of victims) await sites.restart(host);
}

/** Gives the command to the last node of a site that is up, which has not driven the first ballot if another is up. */
async function promotes(sites: Sites, site: string, isForced = false): Promise<boolean> {
  const host = sites.hosts(site).findLast((each) => sites.node(each) !== undefined);
  if (host === undefined) return false;
  const result = await sites.promote(host, isForced).catch(ignoreFailure);
  return result !== undefined;
}

function ignoreFailure(error: unknown): undefined {
  if (!isKvsError(error)) throw error;
}

function allHosts(sites: Sites): string[] {
  return [...sites.hosts("a"), ...sites.hosts("b")];
}

/** At no time may both sites take writes. */
async function watchPrimaries(sites: Sites): Promise<never> {
  for (;;) {
    if (["a", "b"].every((site) => sites.hosts(site).some((host) => sites.node(host)?.isLeading)))
      throw new Error("both sites take writes");
    await sites.sleep(10);
  }
}

/** Checks that all nodes are up, have all writes, and have the same history, with so many timelines. */
async function expectAgreement(sites: Sites, primary: string, timelines: number): Promise<void> {
  await sites.until(() => allHosts(sites).every((host) => sites.node(host) !== undefined));
  await sites.expectPrimary(primary, primary === "a" ? "b" : "a");
  const { history } = sites.status(`${primary}1`)!;
  expect(history).toHaveLength(timelines);
  for (const host of allHosts(sites)) expect(sites.status(host)?.history, host).toEqual(history);
}

test.each(SWITCH)(
  "a switch to three nodes and back is finished, although nodes lose power at the step $step of $count",
  (moment) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      void watchPrimaries(sites);
      let timelines = sites.status("a1")!.history.length;
      const isStepOfPrimary = moment.step === "fenced" || moment.step === "demoted";
      const subsets = subsetsInTurn(allHosts(sites), SWITCH, moment, repeats);
      // The one subset outside the deep run has the primary exactly if the step is the primary's.
      const usual = subsets.find((subset) => subset.includes("a1") === isStepOfPrimary)!;

      for (const subset of new Set([usual, ...subsets.slice(0, fixtureSize(0, Infinity))])) {
        for (const to of ["b", "a"]) {
          // The single node of site a decides alone, so only the primary's steps have several parties on the way back.
          if (to === "b" || isStepOfPrimary) {
            await crashAt(sites, { to }, moment, subset);
            await crashInRecovery(sites, subset, () => promotes(sites, to));
          }
          await sites.until(() => promotes(sites, to));

          await expectAgreement(sites, to, ++timelines);
        }
      }
    }),
);

/**
 * Begins a planned switch, and cuts the power of `victims` within a step: at the disk call `count` among those by which the
 * first of them replaces files. @returns Whether the switch had so many calls.
 */
async function crashAtDiskCall(
  sites: Sites,
  victims: readonly string[],
  count: number,
): Promise<boolean> {
  const state = { left: count, hasCrashed: false };
  sites.onDiskCall = (host, { operation }) => {
    if (host !== victims[0] || !["rename", "syncDirectory"].includes(operation)) return;
    if (state.left-- !== 0) return;
    void sites.sleep(0).then(() => {
      for (const victim of victims) sites.crash(victim);
      state.hasCrashed = true;
    });
  };
  const hasSwitched = (): boolean =>
    sites.hosts("a").every((host) => sites.status(host)?.state === "following");
  void sites.promote("b1").catch(ignoreFailure);
  await sites.until(() => state.hasCrashed || hasSwitched());
  sites.onDiskCall = undefined;
  await sites.sleep(1);
  return state.hasCrashed;
}

// The strides are odd, because renames and syncs alternate.
test.each(
  [
    { a: 1, b: 1, victims: ["b1"], stride: fixtureSize(5, 1) },
    { a: 1, b: 1, victims: ["a1"], stride: fixtureSize(3, 1) },
    { a: 1, b: 3, victims: ["b2", "b1", "b3"], stride: fixtureSize(9, 1) },
    { a: 3, b: 1, victims: ["a2", "a1", "a3"], stride: fixtureSize(7, 1) },
    { a: 1, b: 3, victims: ["b1"], stride: 1 },
  ].slice(0, fixtureSize(4, Infinity)),
)(
  "a switch is finished as planned after $victims of $a and $b nodes lose power within a step",
  async ({ victims, stride, ...sizes }) => {
    let calls = 0;
    for (const last = { hasCrashed: true }; last.hasCrashed; calls += stride) {
      await withSites({ ...sizes, seed: calls + 1 }, async (sites) => {
        void watchPrimaries(sites);
        last.hasCrashed = await crashAtDiskCall(sites, victims, calls);
        if (!last.hasCrashed) return;
        for (const host of victims) await sites.restart(host);

        await sites.until(async () => {
          if (sites.node("b1") === undefined) return false;
          return (await sites.promote("b1").catch(ignoreFailure))?.isPlanned === true;
        });

        await sites.expectPrimary("b", "a");
      });
    }
    expect(calls).toBeGreaterThan(Math.max(4, stride));
  },
);

test.each(BALLOT)(
  "a forced promotion happens once, although nodes lose power at the step $step of $count",
  (moment) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      let timelines = sites.status("a1")!.history.length;
      const subsets = subsetsInTurn(STANDBY, BALLOT, moment, repeats);

      for (const victims of subsets.slice(0, fixtureSize(1, Infinity))) {
        sites.kill("a1");
        await crashAt(sites, { to: "b", isForced: true }, moment, victims);
        // A majority finishes the promotion, and takes a write, without the node that is down.
        if (victims.length === 1)
          await sites.until(() => promotes(sites, "b", true)).then(() => sites.write("b"));
        await crashInRecovery(sites, victims, () => promotes(sites, "b", true));
        await sites.until(() => promotes(sites, "b", true));
        await sites.restart("a1");

        await expectAgreement(sites, "b", ++timelines);
        await sites.until(() => promotes(sites, "a"));
        await expectAgreement(sites, "a", ++timelines);
      }
    }),
);

test.for(
  subsetsOf(STANDBY)
    .slice(0, -1)
    .filter((_, at) => at % fixtureSize(5, 1) === 0)
    .map((lagging) => ({ lagging })),
)(
  "a forced promotion after a power cut loses no commit, although $lagging lack the last one",
  ({ lagging }) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      const ahead = sites.hosts("b").filter((host) => !lagging.includes(host));
      for (const host of lagging) await sites.stop(host);
      await sites.write("a");
      await sites.untilFollowing("b", "a");
      for (const host of ahead) await sites.stop(host);
      sites.crash("a1");
      for (const host of sites.hosts("b")) await sites.restart(host);

      expect(await promotes(sites, "b", true)).toBe(true);

      await sites.untilPrimary("b");
      for (const host of sites.hosts("b"))
        expect(await sites.keys(host), host).toEqual(sites.written);
    }),
);
