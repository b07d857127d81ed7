import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { assert } from "@kvs/env/internal";
import type { Database } from "@kvs/protocol";
import { runCallers } from "../load.ts";
import { heavyUserMeasures } from "../servers/heavy-user.ts";
import { CALLERS, CLOSE_PAIRS, Site, playerOf } from "../servers/live-site.ts";
import type { Sample } from "../sample.ts";
import type { Contender, RunContext, Suite } from "../suite.ts";

const USERS = 1000;
const USERS_OF_TEAM = 10;
const PLAYERS = 5000;
const QUERIES = 10_000;
const BEST = { sort: { score: -1 }, limit: 20 } as const;
const RULES = {
  let: { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } },
  read: { team: { $in: "$$teams" } },
};

export const rulesSuite: Suite = {
  name: "rules",
  description: "the cost of rules for each document, and the waits beside one heavy user",
  measures: [
    {
      id: "rules.find.64",
      unit: "1/s",
      ...queries((db, user) => ruledQuery(db, user).toArray()),
      peers: [
        { name: "plain", ...queries((db, user) => byHand(db, [teamOf(user)])) },
        {
          name: "two-queries",
          ...queries(async (db, user) => byHand(db, await teamsOf(db, user))),
        },
      ],
    },
    {
      id: "rules.put-beside-users.64",
      unit: "1/s",
      samples: CLOSE_PAIRS,
      ...onSite(true, (site, context) => site.inserts(context)),
      peers: [{ name: "plain", ...onSite(false, (site, context) => site.inserts(context)) }],
    },
    { id: "rules.lag-p99-ms", unit: "ms", better: "less", ...lag() },
    ...heavyUserMeasures(),
  ],
};

function queries(query: (db: Database, user: number) => Promise<unknown[]>): Contender {
  return onSite(false, ({ writer, server }, context) => {
    const ask = async (at: number): Promise<void> =>
      assert(
        (await query(writer, at % USERS)).length === BEST.limit,
        "each query finds a full page",
      );
    return runCallers(CALLERS, context.operations(QUERIES), ask, server.pid);
  });
}

/** Each write brings a new player to the top of one team. */
function lag(): Contender {
  let score = PLAYERS;
  return onSite(true, (site, context) =>
    site.lag(context, USERS_OF_TEAM, () => ({ ...playerOf(score++), team: teamOf(0) })),
  );
}

/** @param isFollowed Whether each user has a live query. */
function onSite(
  isFollowed: boolean,
  run: (site: Site, context: RunContext) => Promise<Sample>,
): Contender {
  let site: Site;
  return {
    prepare: async ({ folder, isQuick }) => {
      site = await Site.open(mkdtempSync(join(folder, "rules-")));
      const [{ players }, members] = [site, site.writer.collection("members")];
      await members.createIndex("user");
      await players.createIndex({ team: 1, score: -1 });
      await members.insertMany(
        Array.from({ length: USERS }, (_, user) => ({ user: `user-${user}`, team: teamOf(user) })),
      );
      await players.insertMany(
        Array.from({ length: PLAYERS }, (_, at) => ({ ...playerOf(at), team: teamOf(at % USERS) })),
      );
      await players.setRules(RULES);
      if (isFollowed) await site.subscribe(isQuick, ruledQuery);
      return { type: "ready", dispose: () => site.close() };
    },
    run: (context) => run(site, context),
  };
}

function ruledQuery(
  db: Database,
  user: number,
): { toArray(): Promise<unknown[]>; live(): AsyncIterator<unknown> } {
  return db
    .as({ sub: `user-${user}` })
    .collection("players")
    .find(BEST);
}

function byHand(db: Database, teams: readonly unknown[]): Promise<unknown[]> {
  return db
    .collection("players")
    .find({ filter: { team: { $in: teams } }, ...BEST })
    .toArray();
}

async function teamsOf(db: Database, user: number): Promise<unknown[]> {
  const found = await db
    .collection<{ user: string; team: string }>("members")
    .find({ filter: { user: `user-${user}` } })
    .toArray();
  return found.map(({ team }) => team);
}

/** No player that `Site.inserts` makes is in such a team. */
function teamOf(user: number): string {
  return `followed-${Math.floor(user / USERS_OF_TEAM)}`;
}
