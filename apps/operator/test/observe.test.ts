import { expect, test } from "vitest";
import { claimOf, variablesOf } from "../src/observe.ts";

const NODES = { "join-secret": "salt" };
const S3 = { KEY: "a", SECRET: "b" };
const OTHER = { username: "admin", password: "one", "ca.crt": "authority" };

test("the digests of variables change with what a pod would get, and with nothing else", () => {
  const before = variablesOf([S3], OTHER, NODES);
  const changed = (...now: Parameters<typeof variablesOf>): string[] =>
    (["member", "replica"] as const).filter((role) => variablesOf(...now)[role] !== before[role]);

  expect(changed([{ ...S3, SECRET: "c" }], OTHER, NODES)).toEqual(["member", "replica"]);
  expect(changed([S3], { ...OTHER, username: "standby" }, NODES)).toEqual(["member"]);
  expect(changed([S3], { ...OTHER, password: "two", "ca.crt": "next" }, NODES)).toEqual([]);
  expect(changed([{ SECRET: "overridden" }, S3], OTHER, NODES)).toEqual([]);
  expect(variablesOf([S3, undefined], OTHER, NODES).member).toBeUndefined();
});

test("the error of an expansion says more than its wait for a new pod", () => {
  const lastTransitionTime = new Date(5000);
  const conditions = [
    { type: "FileSystemResizePending", status: "True", message: "waiting", lastTransitionTime },
    { type: "ControllerResizeError", status: "False", message: "mended" },
    { type: "NodeResizeError", status: "True", message: "resize2fs failed" },
  ];

  expect(claimOf({ metadata: {}, spec: {}, status: { conditions } })).toMatchObject({
    expansionProblem: "resize2fs failed",
    resizePendingSinceMs: 5000,
  });
});
