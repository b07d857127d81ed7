import { type KvsError } from "@kvs/env";
import {
  type CallerLimits,
  type Principal,
  RequestCode,
  requestKind,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type Caller } from "../../src/base/guard.ts";
import { Metrics } from "../../src/base/metrics.ts";
import { Limiter } from "../../src/limits/limiter.ts";
import { type Throttle } from "../../src/limits/throttle.ts";
import { ANN, withHost } from "../audit-world.ts";
import { withNodes } from "../replication/cluster-world.ts";

const SETTINGS = {
  requestsPerSecond: 10,
  bytesPerSecond: 10_000,
  connections: 2,
  queryMemoryBytes: 1 << 20,
};
/** A count that reaches this has no limit. */
const MANY = 100;
const GET = requestKind(RequestCode.GET)!;

/** The limits of a node with the settings above, and of accounts that a test may change. */
class World {
  readonly ended: string[] = [];
  readonly limiter: Limiter;
  readonly #own = new Map<string, CallerLimits>();
  readonly #accounts = { revision: 0, limitsOf: ({ name }: Principal) => this.#own.get(name) };
  readonly #clock: ConstructorParameters<typeof Limiter>[0];

  constructor(clock: ConstructorParameters<typeof Limiter>[0]) {
    this.#clock = clock;
    this.limiter = new Limiter(clock, new Metrics(), {
      callerLimits: SETTINGS,
      accounts: this.#accounts,
    });
  }

  set(name: string, limits: CallerLimits): void {
    this.#own.set(name, limits);
    this.#accounts.revision++;
  }

  connect(name: string, label = name): Throttle {
    const end = ({ code }: KvsError): void => void this.ended.push(`${label} ${code}`);
    const caller: Caller = {
      principal: { ...ANN, name },
      database: "app",
      client: "",
      end,
      onEnd() {},
    };
    return this.limiter.enter(caller, false)!;
  }

  /** How many requests of this size pass at once. */
  burst(throttle: Throttle, bytes: number): number {
    throttle.refresh();
    const nowMs = this.#clock.monotonicMs();
    return countUntilLimited((id) =>
      throttle.admit({ id, kind: GET, bytes, deadlineMs: nowMs }, nowMs),
    );
  }
}

function countUntilLimited(act: (count: number) => unknown): number {
  for (let count = 0; count < MANY; count++) {
    try {
      act(count);
    } catch (error) {
      expect(error).toMatchObject({ code: "RATE_LIMITED", details: { scope: "caller" } });
      return count;
    }
  }
  return MANY;
}

/** What an account may do. Each rate is measured with an account of its own, which has used nothing. */
function measure(world: World, limits: CallerLimits): unknown {
  for (const name of ["requests", "bytes", "connections"]) world.set(name, limits);
  const throttle = world.connect("requests");
  return {
    requests: world.burst(throttle, 0),
    longRequests: world.burst(world.connect("bytes"), 4000),
    connections: countUntilLimited(() => world.connect("connections")),
    memory: throttle.queryMemoryBytes,
  };
}

const BY_SETTINGS = { requests: 10, longRequests: 3, connections: 2, memory: 1 << 20 };

test.each<[CallerLimits, object]>([
  [{}, {}],
  [{ requestsPerSecond: 5 }, { requests: 5 }],
  [{ requestsPerSecond: 20 }, { requests: 20 }],
  [{ requestsPerSecond: 0 }, { requests: MANY }],
  [{ bytesPerSecond: 18_000 }, { longRequests: 5 }],
  [{ bytesPerSecond: 0 }, { longRequests: 10 }],
  [{ connections: 1 }, { connections: 1 }],
  [{ connections: 0 }, { connections: MANY }],
  [{ queryMemoryBytes: 8 << 20 }, { memory: 8 << 20 }],
  [{ queryMemoryBytes: 0 }, { memory: undefined }],
])("an account's own %j replaces that setting and no other", (limits, differences) =>
  withHost(async ({ environment }) => {
    expect(measure(new World(environment.clock), limits)).toEqual({
      ...BY_SETTINGS,
      ...differences,
    });
  }),
);

test("the connections of an account share its rate, and other accounts keep theirs", () =>
  withHost(async ({ environment }) => {
    const world = new World(environment.clock);
    world.set("ann", { requestsPerSecond: 5 });

    const throttles = ["ann", "ann", "bob"].map((name) => world.connect(name));

    expect(throttles.map((throttle) => world.burst(throttle, 0))).toEqual([5, 0, 10]);
  }));

test("a change acts on open connections, and closes the newest of that account", () =>
  withHost(async ({ environment }, wait) => {
    const world = new World(environment.clock);
    const oldest = world.connect("ann", "oldest");
    for (const name of ["ann", "bob", "bob"]) world.connect(name);

    world.set("ann", { connections: 1, requestsPerSecond: 3 });
    world.limiter.sweep();
    await wait(2000);

    expect(world.ended).toEqual(["ann RATE_LIMITED"]);
    expect(world.burst(oldest, 0)).toBe(3);
  }));

test("the limits of a user and of a key outlast other changes, and a restart", async () => {
  await withNodes({ names: ["n1"] }, async ({ node, leader, crash, restart }) => {
    await leader();
    const key = { id: "0123456789abcdef", hash: new Uint8Array(32) };
    const { accounts } = node("n1");
    const verifier = {
      salt: new Uint8Array(16),
      iterations: 4096,
      storedKey: key.hash,
      serverKey: key.hash,
    };
    await accounts.createFirstAdministrator("root", verifier);
    await accounts.change({ action: "createUser", name: "ann", limits: { connections: 1 } }, {});
    await accounts.change(
      { action: "createKey", name: "ann", key, limits: { connections: 2 } },
      {},
    );

    await accounts.change({ action: "changeUser", name: "ann", grant: ["read"] }, {});
    crash("n1");
    await restart("n1");
    await leader();

    const principals: Principal[] = [
      ANN,
      { ...ANN, type: "key", keyId: key.id },
      { ...ANN, type: "jwt" },
    ];
    expect(principals.map((each) => node("n1").accounts.limitsOf(each))).toEqual([
      { connections: 1 },
      { connections: 2 },
      undefined,
    ]);
  });
});
