import { expect, test } from "vitest";
import { type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

const YEARLY = { cron: "0 0 1 1 *", data: null };

/** Runs a cluster in which n3 knows only format 24, until `upgrade` is called. */
function withOldMember(
  body: (world: ReplicatedWorld, upgrade: () => Promise<void>) => Promise<void>,
): Promise<void> {
  let isUpgraded = false;
  return withReplicas(
    {
      nodeOf: (name, environment) => {
        const furtherFormats = name === "n3" && !isUpgraded ? -1 : 0;
        return { environment: { ...environment, hooks: { ...environment.hooks, furtherFormats } } };
      },
    },
    async (world) => {
      if ((await world.leader()) === "n3") {
        await world.stop("n3");
        await world.leader();
        await world.restart("n3");
      }
      await body(world, async () => {
        isUpgraded = true;
        await world.stop("n3");
        await world.restart("n3");
      });
    },
  );
}

test("a schedule waits for the upgrade of the last member", () =>
  withOldMember(async (world, upgrade) => {
    const queue = (await world.connect()).queue("mail");

    const scheduling = queue.schedule("new year", YEARLY);
    await world.sleep(5000);
    await upgrade();
    await scheduling;

    expect(await queue.schedules()).toMatchObject([YEARLY]);
  }));

test("beside an old member a schedule fails with that member's name, and holds no other write back", () =>
  withOldMember(async (world) => {
    const db = await world.connect();
    const events: unknown[] = [];

    const scheduling = db
      .queue("mail")
      .schedule("new year", YEARLY)
      .catch((error: unknown) => events.push(error));
    await db.kv.put("a", 1);
    await world.sleep(1000);
    await db.queue("mail").add("plain");
    events.push("written");
    await scheduling;

    expect(events).toMatchObject([
      "written",
      { code: "CLUSTER_VERSION", outcome: "none", retryable: true, details: { nodes: "n3" } },
    ]);
  }));
