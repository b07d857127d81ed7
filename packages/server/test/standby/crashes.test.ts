import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { type Sites, withSites } from "./sites-world.ts";

/**
 * Begins a planned switch, and cuts the power of `victims` when the first of them has replaced `step` files, which is how each
 * step becomes durable. @returns Whether the switch had so many steps.
 */
async function crashAt(sites: Sites, victims: readonly string[], step: number): Promise<boolean> {
  let left = step;
  let hasCrashed = false;
  sites.onDiskCall = (host, { operation }) => {
    if (host !== victims[0] || !["rename", "syncDirectory"].includes(operation) || left-- !== 0)
      return;
    void sites.sleep(0).then(() => {
      for (const victim of victims) sites.crash(victim);
      hasCrashed = true;
    });
  };
  void sites.promote("b1").catch(ignoreFailure);
  await sites.until(
    () => hasCrashed || sites.hosts("a").every((host) => sites.status(host)?.state === "following"),
  );
  sites.onDiskCall = undefined;
  await sites.sleep(1);
  return hasCrashed;
}

function ignoreFailure(error: unknown): void {
  if (!isKvsError(error)) throw error;
}

/** At no time may both sites take writes. */
async function watchPrimaries(sites: Sites): Promise<never> {
  for (;;) {
    const leading = ["a", "b"].filter((site) =>
      sites.hosts(site).some((host) => sites.node(host)?.isLeading),
    );
    expect(leading.length).toBeLessThan(2);
    await sites.sleep(10);
  }
}

test.each([
  { a: 1, b: 1, victims: ["b1"], stride: 2 },
  { a: 1, b: 1, victims: ["a1"], stride: 2 },
  { a: 1, b: 3, victims: ["b1"], stride: 5 },
  { a: 1, b: 3, victims: ["b2", "b1", "b3"], stride: 5 },
  { a: 3, b: 1, victims: ["a2", "a1", "a3"], stride: 5 },
])(
  "a switch is finished after $victims of $a and $b nodes lose power at any step",
  async ({ victims, stride, ...sizes }) => {
    let steps = 0;
    for (const last = { hasCrashed: true }; last.hasCrashed; steps += stride) {
      await withSites({ ...sizes, seed: steps + 1 }, async (sites) => {
        void watchPrimaries(sites);
        last.hasCrashed = await crashAt(sites, victims, steps);
        if (!last.hasCrashed) return;
        for (const host of victims) await sites.restart(host);

        await sites.until(async () => {
          if (sites.node("b1") === undefined) return false;
          return (await sites.promote("b1").catch(ignoreFailure))?.isPlanned === true;
        });

        await sites.expectPrimary("b", "a");
      });
    }
    expect(steps).toBeGreaterThan(4);
  },
);
