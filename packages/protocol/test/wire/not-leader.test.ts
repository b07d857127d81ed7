import { expect, test } from "vitest";
import { leaderAddressOf, notLeader } from "../../src/wire/not-leader.ts";
import { protocolError } from "../../src/base/protocol-error.ts";

test("who does not lead says who does, and that nothing happened", () => {
  const error = notLeader({ name: "n2", address: "10.0.0.2:5000" });

  expect(error).toMatchObject({
    code: "NOT_LEADER",
    retryable: true,
    outcome: "none",
    details: { leader: "10.0.0.2:5000", leaderName: "n2" },
  });
  expect(leaderAddressOf(error)).toBe("10.0.0.2:5000");
});

test("without a leader there is nobody to ask", () => {
  const error = notLeader(undefined);

  expect(error).toMatchObject({
    code: "NOT_LEADER",
    retryable: true,
    outcome: "none",
    details: {},
  });
  expect(leaderAddressOf(error)).toBeUndefined();
});

test("other errors name no leader, whatever their details", () => {
  const details = { leader: "10.0.0.2:5000" };

  expect(leaderAddressOf(protocolError("OVERLOADED", "busy", { details }))).toBeUndefined();
  expect(leaderAddressOf(protocolError("NOT_LEADER", "no", { details: { leader: 7 } }))).toBe(
    undefined,
  );
});
