import { expect, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { FORMS } from "../src/hidden/draw-rules.ts";
import { runHidden } from "../src/hidden/run.ts";

const SHORT = { seed: 1, cases: FORMS.length, callsOfCase: fixtureSize(8, 40) };

const WAYS = [
  { isEmbedded: false, hasShortcuts: true },
  { isEmbedded: true, hasShortcuts: true },
  { isEmbedded: true, hasShortcuts: false },
];

test.each(WAYS.slice(0, fixtureSize(1, WAYS.length)))(
  "hidden documents change no answer: %j",
  async (way) => {
    const { differences, requests, forms, errors } = await runHidden({ ...SHORT, ...way });

    expect(differences).toEqual([]);
    expect(Object.keys(forms)).toEqual(FORMS);
    // A protocol that refused every call would show no difference either.
    expect(errors).toBeLessThan(Math.min(...Object.values(requests)));
  },
);

test("a rule that shows too much is found out in every kind of case", async () => {
  const rules = { read: {}, write: {} };
  const way = { isEmbedded: true, hasShortcuts: true };

  const { differences } = await runHidden({
    ...SHORT,
    ...way,
    change: (drawn) => ({ ...drawn, rules }),
  });

  expect(new Set(differences.map((text) => /^[\w-]+/u.exec(text)![0])).size).toBe(SHORT.cases);
});
