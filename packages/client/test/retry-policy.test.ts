import { KvsError, createRandom } from "@kvs/env";
import { REQUEST_KINDS, type RequestKind, requestKind, RequestCode } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import {
  ATTEMPTS_MAX,
  type RetryState,
  decideAfterError,
  decideAfterLoss,
  backoffMs,
  nextNodeDelayMs,
} from "../src/retry-policy.ts";

const read = requestKind(RequestCode.GET)!;
const write = requestKind(RequestCode.PUT)!;
const step = requestKind(RequestCode.CURSOR_NEXT)!;

/** A request of which nothing else is known. */
function asked(kind: RequestKind, known: Partial<RetryState> = {}): RetryState {
  return { kind, attempts: 1, isNumbered: false, isInDoubt: false, ...known };
}

test("a numbered request whose connection is lost is retried, unless it is bound to that connection", () => {
  const failing = REQUEST_KINDS.filter(
    (kind) => decideAfterLoss(asked(kind, { isNumbered: true })) === "fail",
  );

  expect(failing).toEqual(REQUEST_KINDS.filter(({ isBound }) => isBound));
});

test("what was sent is sent again only if it changes nothing", () => {
  expect([
    decideAfterLoss(asked(read)),
    decideAfterLoss(asked(write)),
    decideAfterLoss(asked(step)),
  ]).toEqual(["again", "fail", "fail"]);
  for (const kind of REQUEST_KINDS) {
    if (kind.isWrite) expect(decideAfterLoss(asked(kind)), kind.name).toBe("fail");
  }
});

test("an answer is repeated only if it is retryable and nothing happened, a few times", () => {
  const error = (retryable: boolean, outcome: "none" | "applied" | "unknown"): KvsError =>
    new KvsError("X", "m", { retryable, outcome });

  expect(decideAfterError(asked(write), error(true, "none"))).toBe("again");
  expect(decideAfterError(asked(read, { attempts: ATTEMPTS_MAX - 1 }), error(true, "none"))).toBe(
    "again",
  );
  expect(decideAfterError(asked(read, { attempts: ATTEMPTS_MAX }), error(true, "none"))).toBe(
    "fail",
  );
  expect(decideAfterError(asked(write), error(false, "none"))).toBe("fail");
  expect(decideAfterError(asked(write), error(true, "unknown"))).toBe("fail");
  expect(decideAfterError(asked(write), error(true, "applied"))).toBe("fail");
  expect(decideAfterError(asked(step), error(true, "none"))).toBe("fail");
});

test("a full disk is told at once, unless an earlier copy may have been executed", () => {
  const full = new KvsError("DISK_FULL", "m", { retryable: true, outcome: "none" });
  const put = asked(write, { isNumbered: true });

  expect(decideAfterError(put, full)).toBe("fail");
  expect(decideAfterError({ ...put, isInDoubt: true }, full)).toBe("again");
});

test("a write that the cluster knows again is sent until it is answered", () => {
  const put = asked(write, { isNumbered: true });
  const inDoubt = { ...put, isInDoubt: true, attempts: 1000 };
  const error = (code: string, outcome: "none" | "unknown", retryable = false): KvsError =>
    new KvsError(code, "m", { retryable, outcome });

  expect(decideAfterLoss(put)).toBe("again");
  expect(decideAfterError(put, error("RAFT_UNDECIDED", "unknown"))).toBe("again");
  expect(decideAfterError(inDoubt, error("OVERLOADED", "none", true))).toBe("again");
  expect(decideAfterError(inDoubt, error("DEADLINE_EXCEEDED", "none"))).toBe("again");
  expect(decideAfterError(put, error("DEADLINE_EXCEEDED", "none"))).toBe("fail");
  expect(decideAfterError(inDoubt, error("VERSION_MISMATCH", "none"))).toBe("fail");
  expect(decideAfterError(put, error("SESSION_EXPIRED", "none"))).toBe("again");
  expect(decideAfterError(inDoubt, error("SESSION_EXPIRED", "unknown"))).toBe("fail");
});

test("pauses grow to a second, and differ", () => {
  const random = createRandom(1);
  for (let attempt = 1; attempt < 100; attempt++) {
    const fullMs = Math.min(1000, 20 * 2 ** (attempt - 1));
    const ms = backoffMs(attempt, random);
    expect(ms).toBeGreaterThanOrEqual(fullMs / 2);
    expect(ms).toBeLessThanOrEqual(fullMs);
  }
  expect(backoffMs(9, random)).not.toBe(backoffMs(9, random));
});

test("a request that another node takes is sent on until its deadline, unless it belongs here", () => {
  const refused = new KvsError("NOT_LEADER", "no", { outcome: "none", retryable: true });
  const doubtful = new KvsError("NOT_LEADER", "no", { outcome: "unknown", retryable: true });

  expect(decideAfterError(asked(write, { attempts: 1000 }), refused)).toBe("again");
  expect(decideAfterError(asked(step), refused)).toBe("fail");
  expect(decideAfterError(asked(write), doubtful)).toBe("fail");
});

test("two leaders are followed at once, nodes asked often during an election, then a few times a second", () => {
  const random = createRandom(1);

  expect([1, 2].map((attempt) => nextNodeDelayMs(attempt, true, random))).toEqual([0, 0]);
  for (let attempt = 3; attempt < 40; attempt++) {
    const delayMs = nextNodeDelayMs(attempt, true, random);
    expect(delayMs).toBeGreaterThanOrEqual(Math.min(250, 10 * 2 ** Math.max(0, attempt - 9)));
    expect(delayMs).toBeLessThanOrEqual(attempt < 10 ? 20 : 250);
  }
  expect(nextNodeDelayMs(1, false, random)).toBeGreaterThan(0);
});
