import { type WatchRequest, encodeWatch, readChanges } from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { ChangeEvents } from "../change-events.ts";
import { NO_CONTENT, json } from "../reply.ts";
import { COLLECTION, DATABASE, type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  type Fields,
  type Schema,
  TEXT,
  VALUE,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";
import { KEY } from "./key-routes.ts";
import { FILTER } from "./query-routes.ts";

const CHANGE: Schema = {
  title: "Change",
  ...output(
    {
      type: choice(
        "put",
        "insert",
        "update",
        "replace",
        "delete",
        "drop",
        "rename",
        "dropDatabase",
      ),
    },
    { collection: TEXT, to: TEXT, key: KEY, id: VALUE, value: VALUE, previous: VALUE },
  ),
};
const COMMIT: Schema = {
  title: "Commit",
  ...output(
    { token: TEXT, version: COUNT, changes: listOf(CHANGE) },
    { isPartial: described(FLAG, "Whether more changes from this commit may follow.") },
  ),
};
const RETENTION: Fields = { mode: choice("auto", "on", "off"), maxAgeMs: COUNT, maxBytes: COUNT };

export const CHANGE_ROUTES: readonly Route[] = [
  ...routesOf("Database", DATABASE, {}),
  ...routesOf("Collection", COLLECTION, { filter: FILTER }),
  {
    name: "getChangeRetention",
    at: "GET /changeRetention",
    summary: "Returns the retention settings of the change log.",
    requests: ["changeRetention"],
    answers: { 200: output({ ...RETENTION, isOn: FLAG, bytes: COUNT }) },
    isOfLeader: true,
    run: async (call) => json(await call.db.changeRetention()),
  },
  {
    name: "setChangeRetention",
    at: "PUT /changeRetention",
    summary: "Sets the retention of the change log. Omitted settings keep their values.",
    requests: ["setChangeRetention"],
    body: input({}, RETENTION),
    answers: { 204: undefined },
    run: (call) => call.db.setChangeRetention(call.body<object>()).then(() => NO_CONTENT),
  },
];

function routesOf(what: string, path: typeof DATABASE | typeof COLLECTION, query: Fields): Route[] {
  return [
    {
      name: `watch${what}`,
      at: `GET ${path}/changes`,
      summary: `Streams the commits that change a ${what.toLowerCase()}, as server-sent events.`,
      requests: ["watch"],
      query: {
        ...query,
        from: described(
          TEXT,
          "The token to resume from. Last-Event-ID overrides it. Default: now.",
        ),
      },
      answers: { 200: COMMIT },
      isAlone: true,
      isStream: true,
      run: (call) =>
        call.asked.services.streams.open(call, new ChangeEvents(call, watchRequest(call))),
    },
    {
      name: `start${what}Changes`,
      at: `POST ${path}/changes`,
      summary: "Turns the change log on, and returns a token for its current position.",
      requests: ["startChanges"],
      answers: { 200: output({ token: TEXT }) },
      isOfLeader: true,
      async run(call) {
        const request = { ...watchRequest(call), from: undefined };
        await call.execute({ type: "startChanges", collection: request.collection }, {});
        return json({ token: (await readChanges(call, request, undefined)).token });
      },
    },
  ];
}

function watchRequest(call: Call): Extract<WatchRequest, { type: "watch" }> {
  const { query, parameters, exchange } = call.asked;
  const collection = parameters.has("collection") ? call.collectionName : undefined;
  const { filter, from } = query as { filter?: object; from?: string };
  return {
    type: "watch",
    collection,
    withKeys: collection === undefined,
    from: exchange.request.headers.get("last-event-id") || from,
    waitMs: 0,
    itemsMax: 1,
    selection: filter && encodeWatch({ pipeline: [{ $match: filter }] }),
  };
}
