import { type KvsError } from "@kvs/env";
import {
  type FrameReader,
  FrameWriter,
  type HostedReplica,
  RequestCode,
  notLeader,
  protocolError,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { Access } from "../../src/access/access.ts";
import { Exchange, type ExchangeDependencies } from "../../src/connection/exchange.ts";
import { ANN, withHost } from "../audit-world.ts";

test("a connection of an account opens 32 sessions a second, and failures do not count", () =>
  withHost(async ({ environment }, wait) => {
    let isLeading = false;
    const openSession = (): Promise<number> =>
      isLeading ? Promise.resolve(1) : Promise.reject(notLeader(undefined));
    const access = new Access({ environment, accounts: undefined, isLoginNeeded: () => true });
    const replica = access.replicaFor(ANN, { openSession } as HostedReplica)!;
    const open = (): Promise<number | string> =>
      replica.openSession().catch(({ code }: KvsError) => code);
    for (let at = 0; at < 50; at++) expect(await open()).toBe("NOT_LEADER");
    isLeading = true;

    const answers = await Promise.all(Array.from({ length: 34 }, open));
    await wait(200);

    expect(answers.slice(31)).toEqual([1, "RATE_LIMITED", "RATE_LIMITED"]);
    expect(await open()).toBe(1);
  }));

test.for([
  { type: "user", code: "RATE_LIMITED" },
  { type: "anonymous", code: "OVERLOADED" },
])(
  "a request to join of a caller of type $type over its rate ends with $code",
  ({ type, code }) => {
    const codes: string[] = [];
    const admit = (): never => {
      throw protocolError("RATE_LIMITED", "over the rate");
    };
    // A full server refuses what has passed the rates.
    const exchange = new Exchange({
      principal: { ...ANN, type },
      throttle: { isActive: true, refresh() {}, payBytes() {}, admit },
      admission: { hasCapacity: false, requests: 0, bytes: 0 },
      limits: { connectionRequestsMax: 1, connectionBytesMax: 1 },
      hooks: { buggify: () => false },
      clock: { monotonicMs: () => 0 },
      budget: {},
      outbox: { abort() {}, isBeyondShare: () => false, writer: () => new FrameWriter() },
      metrics: { error: (each: string) => codes.push(each) },
      isClosing: () => false,
    } as unknown as ExchangeDependencies);
    const request = { id: 1, code: RequestCode.CLUSTER_JOIN, messageBytes: 0, wholeBytes: 0 };
    const reader = { ...request, next: () => codes.length === 0, uint: () => 1000 };

    exchange.handle({ reader: reader as unknown as FrameReader, arrivedMs: 0 });

    expect(codes).toEqual([code]);
  },
);
