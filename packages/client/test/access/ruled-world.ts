import { type Database, type RuledDatabase } from "@kvs/protocol";

/** What Ada may write. */
export const OWN = { team: "red" } as const;

/** Ada is in the team of the task "a". The task "b" is hidden from her. */
export async function addTasks(database: Database): Promise<void> {
  await database.collection("members").insert({ _id: "ada", team: "red" });
  await database.collection("tasks").insertMany([
    { _id: "a", team: "red" },
    { _id: "b", team: "blue" },
  ]);
  await database.collection("tasks").setRules({
    let: { teams: { from: "members", match: { _id: "$$user.sub" }, field: "team" } },
    read: { team: { $in: "$$teams" } },
    write: { team: { $in: "$$teams" } },
  });
}

export function countTasks(database: Pick<RuledDatabase, "collection">): Promise<number> {
  return database.collection("tasks").count();
}

export async function readRest(cursor: AsyncIterator<unknown>): Promise<void> {
  while ((await cursor.next()).done !== true);
}
