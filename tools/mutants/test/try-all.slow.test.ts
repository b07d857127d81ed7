import { expect, test } from "vitest";
import { listMutants } from "../src/catalogue.ts";
import { trialsOf } from "../src/trial.ts";
import { tryOne } from "../src/try-all.ts";

// These show that a trial changes the sources and reads the verdict. The deep tier tries all mutants.
test.each(["pager.ignore-checksum", "wal.ack-before-sync"])("%s is noticed", async (id) => {
  const change = listMutants().get(id)!;
  const trials = trialsOf(change).filter(({ type }) => type === "tests");

  expect(await tryOne({ change, trials: trials.slice(0, 1) })).toMatchObject({ type: "noticed" });
});

test("a mutant that uses a name which is gone is unfit, although its test fails", async () => {
  const mutant = listMutants().get("pager.ignore-checksum")!;
  const change = { ...mutant, replace: `gone(); ${mutant.find}` };
  const trials = trialsOf(change).filter(({ type }) => type === "tests");

  expect(await tryOne({ change, trials: trials.slice(0, 1) })).toMatchObject({ type: "unfit" });
});
