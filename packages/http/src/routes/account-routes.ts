import { ExecutorUsers, type Grant, type Users } from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { ETAG, applyCondition, withEtag } from "../definitions.ts";
import { NO_CONTENT, type Reply, json } from "../reply.ts";
import { type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  type Fields,
  NUMBER,
  type Schema,
  TEXT,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

const ROLES = described(
  listOf(TEXT),
  "Each role applies to all databases (write) or to one database (write@shop).",
);
const LIMITS: Schema = {
  title: "Limits",
  ...input(
    {},
    {
      requestsPerSecond: COUNT,
      bytesPerSecond: COUNT,
      connections: COUNT,
      queryMemoryBytes: COUNT,
    },
  ),
};
const LIMIT_CHANGES: Schema = {
  title: "LimitChanges",
  description:
    "An omitted limit keeps its value, and null restores the server's default. An empty object restores all defaults.",
  ...input(
    {},
    Object.fromEntries(
      Object.keys(LIMITS.properties!).map((name) => [
        name,
        { ...COUNT, type: ["integer", "null"] },
      ]),
    ),
  ),
};
const GRANTS = listOf({
  title: "Grant",
  ...input(
    { access: choice("read", "write", "ruled", "admin") },
    { database: TEXT, collection: TEXT, operations: listOf(TEXT) },
  ),
});
const TENANT = described(TEXT, "The tenant that the account belongs to.");
const ACCOUNT: Fields = { name: TEXT, roles: ROLES, limits: LIMITS, createdAtMs: NUMBER, ...ETAG };
const CHANGE: Fields = { grant: ROLES, revoke: ROLES, limits: LIMIT_CHANGES };

export const ACCOUNT_ROUTES: readonly Route[] = [
  {
    name: "getCaller",
    at: "GET /me",
    summary: "Returns the caller's identity.",
    requests: [],
    query: {
      database: described(TEXT, "Adds mayWrite for this database."),
      collection: described(TEXT, "Narrows mayWrite to this collection."),
    },
    answers: {
      200: output(
        { type: choice("anonymous", "user", "key", "jwt", "node"), name: TEXT, roles: ROLES },
        { mayWrite: described(FLAG, "Whether the caller's roles allow any change there.") },
      ),
    },
    async run({ asked: { caller, query } }) {
      const { database, collection } = query as Record<string, string | undefined>;
      return json({
        type: caller.principal.type,
        name: caller.principal.name,
        roles: caller.roles,
        ...(database !== undefined && { mayWrite: caller.mayWrite(database, collection) }),
      });
    },
  },
  change(
    {
      name: "changePassword",
      at: "PUT /me/password",
      summary: "Changes the caller's own password.",
    },
    input({ oldPassword: TEXT, newPassword: TEXT }),
    (users, call) =>
      users.changePassword(
        call.body()["oldPassword"] as string,
        call.body()["newPassword"] as string,
      ),
  ),
  list(
    { name: "listUsers", at: "GET /users", summary: "Lists the users." },
    {
      title: "User",
      ...output({ ...ACCOUNT, hasPassword: FLAG, isDisabled: FLAG }, { tenant: TENANT }),
    },
    (users) => users.list(),
  ),
  change(
    {
      name: "createUser",
      at: "PUT /users/{user}",
      summary: "Creates a user. The first user must have a password and the admin role.",
    },
    input({}, { password: TEXT, roles: ROLES, limits: LIMITS, tenant: TENANT }),
    (users, call) => users.create(call.parameter("user"), call.body<object>()),
  ),
  change(
    { name: "changeUser", hasVersion: true, at: "PATCH /users/{user}", summary: "Changes a user." },
    input({}, { ...CHANGE, password: TEXT, isDisabled: FLAG }),
    (users, call) => users.change(call.parameter("user"), call.body<object>()),
  ),
  change(
    {
      name: "removeUser",
      hasVersion: true,
      at: "DELETE /users/{user}",
      summary: "Removes a user.",
    },
    undefined,
    (users, call) => users.remove(call.parameter("user")),
  ),
  list(
    { name: "listRoles", at: "GET /roles", summary: "Lists the roles." },
    { title: "Role", ...output({ name: TEXT, grants: GRANTS, isBuiltIn: FLAG, ...ETAG }) },
    (users) => users.roles(),
  ),
  change(
    {
      name: "setRole",
      hasVersion: true,
      at: "PUT /roles/{role}",
      summary: "Defines a role, or replaces its grants.",
    },
    input({ grants: GRANTS }),
    (users, call) => users.setRole(call.parameter("role"), call.body<{ grants: Grant[] }>().grants),
  ),
  change(
    {
      name: "removeRole",
      hasVersion: true,
      at: "DELETE /roles/{role}",
      summary: "Removes a role.",
    },
    undefined,
    (users, call) => users.removeRole(call.parameter("role")),
  ),
  list(
    {
      name: "listApiKeys",
      at: "GET /apiKeys",
      summary: "Lists the API keys, without their secrets.",
    },
    {
      title: "ApiKey",
      ...output({ ...ACCOUNT, id: TEXT }, { expiresAtMs: NUMBER, tenant: TENANT }),
    },
    (users) => users.apiKeys(),
  ),
  {
    name: "createApiKey",
    at: "PUT /apiKeys/{apiKey}",
    summary: "Creates an API key. The key is shown only in this response.",
    requests: ["changeAccounts"],
    body: input({}, { roles: ROLES, limits: LIMITS, expiresAtMs: COUNT, tenant: TENANT }),
    answers: { 201: output({ key: TEXT }) },
    run: async (call) =>
      json(
        { key: await usersOf(call).createApiKey(call.parameter("apiKey"), call.body<object>()) },
        201,
      ),
  },
  change(
    {
      name: "changeApiKey",
      hasVersion: true,
      at: "PATCH /apiKeys/{apiKey}",
      summary: "Changes an API key.",
    },
    input({}, CHANGE),
    (users, call) => users.changeApiKey(call.parameter("apiKey"), call.body<object>()),
  ),
  change(
    {
      name: "revokeApiKey",
      hasVersion: true,
      at: "DELETE /apiKeys/{apiKey}",
      summary: "Revokes an API key.",
    },
    undefined,
    (users, call) => users.revokeApiKey(call.parameter("apiKey")),
  ),
];

type Head = Pick<Route, "name" | "at" | "summary" | "hasVersion">;

function list(head: Head, item: Schema, read: (users: Users) => Promise<object[]>): Route {
  const run = async (call: Call): Promise<Reply> =>
    json((await read(usersOf(call))).map((each) => withEtag(each)));
  return { ...head, requests: ["accounts"], answers: { 200: listOf(item) }, run };
}

function change(
  head: Head,
  body: Schema | undefined,
  work: (users: Users, call: Call) => Promise<void>,
): Route {
  return {
    ...head,
    requests: ["changeAccounts"],
    ...(body && { body }),
    answers: { 204: undefined },
    async run(call) {
      const { services, caller } = call.asked;
      applyCondition(call);
      // A password is hashed before the guards see the request. One at a time keeps a caller from holding up all logins.
      await services.turns.take(`accounts ${caller.owner}`, () => work(usersOf(call), call));
      return NO_CONTENT;
    },
  };
}

function usersOf(call: Call): Users {
  return new ExecutorUsers(call.asked.services.environment, call);
}
