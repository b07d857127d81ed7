import { expect, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { FORMS } from "../src/hidden/draw-rules.ts";
import { runHidden } from "../src/hidden/run.ts";

const SHORT = { seed: 1, cases: FORMS.length, callsOfCase: fixtureSize(12, 40) };

test.each([
  { isEmbedded: true, hasShortcuts: true },
  { isEmbedded: true, hasShortcuts: false },
  { isEmbedded: false, hasShortcuts: true },
])("hidden documents change no answer: %j", async (way) => {
  const { differences, requests, forms, errors } = await runHidden({ ...SHORT, ...way });

  expect(differences).toEqual([]);
  expect(Object.keys(forms)).toEqual(FORMS);
  // A protocol that refused every call would show no difference either.
  expect(errors).toBeLessThan(Math.min(...Object.values(requests)));
});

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
