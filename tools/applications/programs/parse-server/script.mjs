/** The backend of a mobile game, through Parse Server's REST interface. */
import assert from "node:assert/strict";
import { ParseServer } from "parse-server";
import { USERS, everyUser, finish, freePort, outcomes, step, uri } from "../steps.mjs";

const port = await freePort();
const serverURL = `http://127.0.0.1:${port}/parse`;
const keys = { appId: "game", masterKey: "master", maintenanceKey: "maintenance" };
const settings = { databaseURI: uri, allowClientClassCreation: true, logsFolder: null };
await ParseServer.startApp({ ...keys, ...settings, serverURL, port, host: "127.0.0.1" });

/** As the user of the token, or else with the master key. */
async function call(method, path, body, token) {
  const login = token ? { "X-Parse-Session-Token": token } : { "X-Parse-Master-Key": "master" };
  const headers = {
    "X-Parse-Application-Id": "game",
    "Content-Type": "application/json",
    ...login,
  };
  const request = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) };
  const response = await fetch(serverURL + path, request);
  const answer = await response.json();
  if (!response.ok) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
  return answer;
}

function get(path, query, token) {
  const texts = Object.entries(query).map(([name, value]) => [
    name,
    typeof value === "string" ? value : JSON.stringify(value),
  ]);
  return call("GET", `${path}?${new URLSearchParams(texts).toString()}`, undefined, token);
}

const pointer = (className, { objectId }) => ({ __type: "Pointer", className, objectId });
let players;

await step("players sign up and log in", async () => {
  players = await everyUser(async (user) => {
    const account = { username: `player${user}`, password: "secret" };
    await call("POST", "/users", { ...account, email: `player${user}@example.com` });
    return call("POST", "/login", account);
  });
});

await step("one player gets a name that all want", async () => {
  const account = { username: "wanted", password: "secret" };
  const results = await outcomes(() => call("POST", "/users", account));
  assert.equal(results.filter(({ status }) => status === "fulfilled").length, 1);
});

await step("all save objects of a class that does not exist yet", async () => {
  await everyUser(async (user) => {
    const { sessionToken, objectId } = players[user];
    for (let level = 1; level <= 5; level++) {
      const ACL = { [objectId]: { read: true, write: true } };
      const score = { level, points: user * level, player: pointer("_User", players[user]), ACL };
      await call("POST", "/classes/Score", score, sessionToken);
    }
  });
});

await step("each player finds only their own, sorted and with pointers resolved", async () => {
  await everyUser(async (user) => {
    const query = { where: { level: { $gt: 2 } }, order: "-level", include: "player", count: 1 };
    const { results, count } = await get("/classes/Score", query, players[user].sessionToken);
    assert.equal(count, 3);
    assert.deepEqual(
      results.map(({ level, player }) => [level, player.username]),
      [5, 4, 3].map((level) => [level, `player${user}`]),
    );
  });
});

await step("counters, lists and relations of one object change at once", async () => {
  const guild = await call("POST", "/classes/Guild", { gold: 0, seen: [] });
  await everyUser(async (user) => {
    const change = {
      gold: { __op: "Increment", amount: 1 },
      seen: { __op: "AddUnique", objects: [user] },
      members: { __op: "AddRelation", objects: [pointer("_User", players[user])] },
    };
    for (let at = 0; at < 10; at++) await call("PUT", `/classes/Guild/${guild.objectId}`, change);
  });
  const { gold, seen } = await call("GET", `/classes/Guild/${guild.objectId}`);
  const where = { $relatedTo: { object: pointer("Guild", guild), key: "members" } };
  const { results } = await get("/users", { where });
  assert.deepEqual([gold, seen.length, results.length], [USERS * 10, USERS, USERS]);
});

await step("a batch is a transaction", async () => {
  const create = (body) => ({ method: "POST", path: "/parse/classes/Score", body });
  const requests = [create({ level: 9 }), create({ level: 9 })];
  await call("POST", "/batch", { requests, transaction: true });
  const failing = [create({ level: 9 }), create({ level: "nine" })];
  await assert.rejects(call("POST", "/batch", { requests: failing, transaction: true }));
  assert.equal((await get("/classes/Score", { where: { level: 9 }, count: 1 })).count, 2);
});

await step("a pipeline makes the ranking", async () => {
  const pipeline = [
    { $match: { level: { $lte: 5 } } },
    { $group: { _id: "$player", total: { $sum: "$points" } } },
    { $sort: { total: -1 } },
    { $limit: 1 },
  ];
  const { results } = await get("/aggregate/Score", { pipeline });
  assert.deepEqual(results, [{ objectId: players.at(-1).objectId, total: (USERS - 1) * 15 }]);
});

await step("text is searched", async () => {
  await everyUser((user) => call("POST", "/classes/Note", { text: `dragons in cave${user}` }));
  const where = { text: { $text: { $search: { $term: "cave3" } } } };
  assert.equal((await get("/classes/Note", { where })).results.length, 1);
});

await step("files go through GridFS", async () => {
  await everyUser(async (user) => {
    const body = String(user).repeat(300_000);
    const headers = { "X-Parse-Application-Id": "game", "X-Parse-Master-Key": "master" };
    const stored = await fetch(`${serverURL}/files/save.txt`, { method: "POST", headers, body });
    const { url } = await stored.json();
    assert.equal((await (await fetch(url)).text()) === body, true);
  });
});

await step("places are found by distance", async () => {
  const point = (latitude) => ({ __type: "GeoPoint", latitude, longitude: 0 });
  for (const latitude of [50, 10]) await call("POST", "/classes/Inn", { at: point(latitude) });
  const { results } = await get("/classes/Inn", { where: { at: { $nearSphere: point(11) } } });
  assert.equal(results[0].at.latitude, 10);
});

await step("a class is emptied and dropped", async () => {
  await call("DELETE", "/purge/Score");
  await call("DELETE", "/schemas/Score");
  const { results } = await call("GET", "/schemas");
  assert.equal(results.filter(({ className }) => className === "Score").length, 0);
});
finish();
