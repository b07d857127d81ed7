// oxlint-disable typescript/no-deprecated -- these names are under test
import { expect, test } from "vitest";

import { Stage } from "./stage.ts";

test("the state of a core has the members of the first release", () => {
  const stage = new Stage("nodes=3 quietAfterTicks=6");
  stage.elect(1);
  stage.do("run count=15");
  const { state } = stage.core(1);

  state.rest();
  const { outbox, isQuiet, sabotage } = state;

  expect(isQuiet).toBe(true);
  expect(sabotage["raft.vote-twice"]).toBeFalsy();
  expect(state.takeOutbox()).toBe(outbox);
  expect(state.outbox).not.toBe(outbox);
});
