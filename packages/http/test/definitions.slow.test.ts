import { afterAll, beforeAll, expect, test, vi } from "vitest";
import {
  type Answer,
  type Headers,
  ROOT,
  WITH_ROOT,
  type World,
  outcomeOf,
  startWorld,
} from "./world.ts";

const TASKS = "/databases/shop/collections/tasks";
const CONFLICT = "412 VERSION_MISMATCH";

let world: World;

function ask(line: string, body?: unknown, headers?: Headers): Promise<Answer> {
  return world.ask(line, body, { ...ROOT, ...headers });
}

beforeAll(async () => {
  world = await startWorld(WITH_ROOT);
  await vi.waitFor(async () => expect(outcomeOf(await ask("GET /me"))).toBe("200"), 60_000);
});
afterAll(() => world.close());

interface Kind {
  readonly path: string;
  /** The request that changes it. Default: a PUT to its path. */
  readonly change?: string;
  /** The list that has its tag. Default: it is read by itself. */
  readonly list?: string;
  /** Different bodies. That for 0 creates it. */
  readonly body: (number: number) => object;
}

const limits = (number: number): object => ({ limits: { connections: 10 + number } });

test.each<Kind>([
  {
    path: "/roles/a",
    list: "/roles",
    body: (number) => ({ grants: [{ access: "read", database: `d${number}` }] }),
  },
  { path: "/users/a", list: "/users", change: "PATCH /users/a", body: limits },
  { path: "/apiKeys/a", list: "/apiKeys", change: "PATCH /apiKeys/a", body: limits },
  {
    path: "/tenants/t",
    list: "/tenants",
    change: "PATCH /tenants/t/quotas",
    body: (number) => (number === 0 ? {} : { connections: number }),
  },
  {
    path: `${TASKS}/rules`,
    body: (number) => ({ read: { n: { $numberLong: `${number}` }, 1: 1 } }),
  },
  { path: `${TASKS}/schema`, body: (number) => ({ schema: { maxProperties: 5 + number } }) },
])(
  "of racing changes of $path with one tag, one succeeds, and the tag then removes nothing",
  async ({ path, change = `PUT ${path}`, list, body }) => {
    const readTag = async (): Promise<Headers> => {
      const answer = await ask(`GET ${list ?? path}`);
      const item =
        list && answer.body.find(({ name }: { name: string }) => path.endsWith(`/${name}`));
      return { "if-match": list === undefined ? answer.headers["etag"] : item.etag };
    };
    await ask(`PUT ${path}`, body(0));
    const old = await readTag();

    const answers = await Promise.all([1, 2, 3, 4].map((number) => ask(change, body(number), old)));

    expect(answers.map(outcomeOf).toSorted()).toEqual([
      expect.stringMatching(/^20/),
      CONFLICT,
      CONFLICT,
      CONFLICT,
    ]);
    expect(outcomeOf(await ask(`DELETE ${path}`, undefined, old))).toBe(CONFLICT);
    expect(outcomeOf(await ask(`DELETE ${path}`, undefined, await readTag()))).toMatch(/^20/);
  },
);

test.each([
  ["/roles/new", { grants: [{ access: "read" }] }],
  ["/databases/shop/collections/new/rules", { read: {} }],
  ["/databases/shop/collections/new/schema", { schema: {} }],
])("If-None-Match: * creates %s only once", async (path, body) => {
  const create = (): Promise<Answer> => ask(`PUT ${path}`, body, { "if-none-match": "*" });

  const answers = await Promise.all([create(), create()]);

  expect(answers.map(outcomeOf).toSorted()).toEqual([expect.stringMatching(/^20/), CONFLICT]);
});

test("rules that are refused for their tag do not bring a dropped collection back", async () => {
  const gone = "/databases/shop/collections/gone";

  const answer = await ask(`PUT ${gone}/rules`, { read: {} }, { "if-match": '"7"' });

  expect([outcomeOf(answer), (await ask(`GET ${gone}`)).status]).toEqual([CONFLICT, 404]);
});

test.each<[string, object, boolean[]]>([
  ["viewer", { access: "read" }, [false, false, false]],
  ["watcher", { access: "admin", operations: ["health", "stats", "find"] }, [false, false, false]],
  ["clerk", { access: "write", database: "shop", collection: "orders" }, [true, true, false]],
  ["member", { access: "ruled", database: "shop" }, [true, true, true]],
  ["blogger", { access: "write", database: "blog" }, [false, false, false]],
])(
  "/me tells the role %s whether it may write in a database and in two collections",
  async (name, grant, expected) => {
    await ask(`PUT /roles/${name}`, { grants: [grant] });
    const { key } = (await ask(`PUT /apiKeys/${name}`, { roles: [name] })).body;

    const answers = await Promise.all(
      ["", "&collection=orders", "&collection=people"].map((more) =>
        ask(`GET /me?database=shop${more}`, undefined, { authorization: `Bearer ${key}` }),
      ),
    );

    expect(answers.map(({ body }) => body.mayWrite)).toEqual(expected);
  },
);
