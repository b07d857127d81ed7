import { createRandom, shortcutNames } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { drawShortcutsOff } from "../src/draw-shortcuts.ts";
import { Simulation } from "../src/simulation.ts";

const DRAWS = Array.from({ length: 400 }, (_, seed) => drawShortcutsOff(createRandom(seed)));

function shareOf(holds: (off: readonly string[]) => boolean): number {
  return DRAWS.filter(holds).length / DRAWS.length;
}

test("half of the runs have no shortcut off, an eighth all, and each is off in about a third", () => {
  expect(shareOf((off) => off.length === 0)).toBeCloseTo(1 / 2, 1);
  expect(shareOf((off) => off.length === shortcutNames().length)).toBeCloseTo(1 / 8, 1);
  for (const name of shortcutNames())
    expect(shareOf((off) => off.includes(name))).toBeGreaterThan(0.2);
});

test("drawing takes no number from the stream that it is given", () => {
  const random = createRandom(7);

  drawShortcutsOff(random);

  expect(random.nextUint32()).toBe(createRandom(7).nextUint32());
});

test.each([
  [undefined, []],
  [["blind-put"], ["blind-put"]],
  ["drawn", DRAWS.find((off) => off.length > 0)],
] as const)(
  "with the knob %j, hosts hear which shortcuts are off",
  async (shortcutsOff, expected) => {
    const seed = DRAWS.findIndex((off) => off.length > 0);
    const simulation = new Simulation({ seed, knobs: { ...(shortcutsOff && { shortcutsOff }) } });
    let heard: unknown;
    simulation.addHost("n1", {
      main: async (environment) => void (heard = environment.shortcutsOff),
    });

    await simulation.run();

    expect(heard).toEqual(expected);
  },
);
