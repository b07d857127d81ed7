import { type Environment, KvsError, createRandom, sleep } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { OtherSiteClient, type SiteSource, causeOf } from "../../src/standby/other-site.ts";
import { answerStandby } from "../../src/standby/site-control.ts";

const [A, B, C] = [
  { id: "a", forkTs: 0 },
  { id: "b", forkTs: 5 },
  { id: "c", forkTs: 7 },
];
const STATUS = { type: "standbyStatus" } as const;
const failure = (code: string, retryable: boolean) =>
  new KvsError(code, "it failed", { outcome: "none", retryable });
const [BUG, REFUSED, NOT_LEADER, UNREACHABLE] = [
  new TypeError("a bug"),
  failure("PROMOTION_REFUSED", false),
  failure("NOT_LEADER", true),
  failure("NET_REFUSED", true),
];

/** What one address of the other site answers or throws, and after how many simulated milliseconds. */
type Reply = readonly [answer: object, delayMs?: number];

function withSite<T>(
  replies: readonly Reply[],
  body: (client: OtherSiteClient, environment: Environment) => Promise<T>,
): Promise<T> {
  return new InstantWorld(new SimStorage({ random: createRandom(1) })).run((environment) => {
    const sources = replies.map(([answer, delayMs = 0]) => ({
      async ask() {
        await sleep(environment.clock, delayMs);
        if (answer instanceof Error) throw answer;
        return answer;
      },
    }));
    const site = { name: "other", sources: () => sources as unknown as SiteSource[] };
    return body(new OtherSiteClient(site), environment);
  });
}

const at = (version: number, ...history: object[]) => ({ role: "primary", history, version });

test.each<[string, Reply[], number]>([
  ["the newest commit", [[at(1, A)], [at(3, A)], [at(2, A)]], 3],
  ["the most timelines", [[at(9, A)], [at(1, C, B)], [at(8, A)]], 1],
  [
    "a timeline that replaces a longer list",
    [[at(9, A, B, C)], [at(1, A, { ...C, id: "d", replaces: ["c"] })]],
    1,
  ],
  [
    "the newest commit, if both replace each other",
    [[at(1, A, { ...B, replaces: ["c"] })], [at(2, A, { ...C, replaces: ["b"] })]],
    2,
  ],
  ["an answer in time", [[UNREACHABLE], [at(1, A), 1000], [at(2, A), 1249], [at(3, A), 1251]], 2],
])("the state of the other site is that of the node with %s", (_what, replies, version) =>
  withSite(replies, async (client, environment) => {
    expect(await client.state(environment)).toMatchObject({ version });
  }),
);

test.each<[Error[], Error]>([
  [[UNREACHABLE, NOT_LEADER], NOT_LEADER],
  [[NOT_LEADER, UNREACHABLE], NOT_LEADER],
  [[NOT_LEADER, REFUSED, UNREACHABLE], REFUSED],
  [[REFUSED, BUG], BUG],
])("of the failures of all addresses, the most informative is thrown: case %#", (errors, thrown) =>
  withSite(
    errors.map((error) => [error]),
    (client) => expect(client.ask(STATUS)).rejects.toBe(thrown),
  ),
);

test.each<[object[], object]>([
  [[UNREACHABLE, A, B], A],
  [[NOT_LEADER, UNREACHABLE], UNREACHABLE],
  [[REFUSED, A], REFUSED],
  [[BUG, A], BUG],
])(
  "a request in turn ends with an answer, a refusal, a bug or the last address: case %#",
  (all, end) =>
    withSite(
      all.map((each) => [each]),
      async (client) =>
        expect(await client.askInTurn(STATUS).catch((error: unknown) => error)).toBe(end),
    ),
);

test("a backup target counts as a primary, takes no requests, and is closed with its client", () =>
  withSite([], async (_client, environment) => {
    let isClosed = false;
    const source = {
      head: async () => ({ history: [A], newestTs: 4 }),
      close: async () => void (isClosed = true),
    };
    const client = new OtherSiteClient({
      name: "s3://b",
      sources: () => [source as unknown as SiteSource],
    });

    expect(await client.state(environment)).toEqual(at(4, A));
    for (const asking of [() => client.ask(STATUS), () => client.askInTurn(STATUS)])
      await expect(asking()).rejects.toThrow(
        "PROMOTION_REFUSED: the other site is a backup target",
      );
    await client.close();

    expect(isClosed).toBe(true);
  }));

test("a bug is never turned into the cause of a status", () => {
  expect(causeOf(REFUSED)).toBe("it failed");
  expect(() => causeOf(BUG)).toThrow(BUG);
});

test("a server without a site refuses the requests of a standby", async () => {
  await expect(answerStandby(undefined, STATUS, undefined)).rejects.toMatchObject({
    code: "BAD_OPTION",
  });
});
