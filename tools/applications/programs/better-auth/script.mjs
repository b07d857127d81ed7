/** Accounts, sessions and organizations of better-auth, with transactions. */
import assert from "node:assert/strict";
import { betterAuth } from "better-auth";
import { mongodbAdapter } from "better-auth/adapters/mongodb";
import { organization } from "better-auth/plugins";
import { MongoClient } from "mongodb";
import { USERS, everyUser, finish, step, uri } from "../steps.mjs";

const client = await new MongoClient(uri).connect();
const db = client.db();
// MongoDB lets only one of several transactions create a collection.
for (const name of ["user", "account", "session"]) await db.createCollection(name);
const { api } = betterAuth({
  secret: "only for this script, and long enough for it",
  baseURL: "http://127.0.0.1",
  telemetry: { enabled: false },
  database: mongodbAdapter(db, { client }),
  emailAndPassword: { enabled: true },
  user: { deleteUser: { enabled: true } },
  plugins: [organization()],
});

const emailOf = (user) => `user${user}@example.com`;
async function signIn(user, password) {
  const body = { email: emailOf(user), password };
  const { headers } = await api.signInEmail({ body, returnHeaders: true });
  return new Headers({ cookie: headers.get("set-cookie").split(";")[0] });
}
let logins;

await step("users sign up and sign in", async () => {
  logins = await everyUser(async (user) => {
    const body = { email: emailOf(user), name: `User ${user}`, password: "first password" };
    await api.signUpEmail({ body });
    return signIn(user, "first password");
  });
});

await step("each session finds its user", async () => {
  await everyUser(async (user) => {
    assert.equal((await api.getSession({ headers: logins[user] })).user.email, emailOf(user));
  });
});

await step("an address that is taken and a wrong password are refused", async () => {
  const body = { email: emailOf(0), name: "Other", password: "other password" };
  await assert.rejects(api.signUpEmail({ body }));
  await assert.rejects(signIn(0, "other password"));
});

await step("all accept their invitations to one organization", async () => {
  const headers = logins[0];
  const { id } = await api.createOrganization({ headers, body: { name: "Team", slug: "team" } });
  await everyUser(async (user) => {
    if (user === 0) return;
    const body = { email: emailOf(user), role: "member", organizationId: id };
    const invitation = await api.createInvitation({ headers, body });
    await api.acceptInvitation({ headers: logins[user], body: { invitationId: invitation.id } });
  });
  const { members } = await api.getFullOrganization({ headers, query: { organizationId: id } });
  assert.equal(members.length, USERS);
});

await step("a new password ends the other sessions", async () => {
  await everyUser(async (user) => {
    const passwords = { currentPassword: "first password", newPassword: "second password" };
    const body = { ...passwords, revokeOtherSessions: true };
    await api.changePassword({ headers: logins[user], body });
    assert.equal(await api.getSession({ headers: logins[user] }), null);
    logins[user] = await signIn(user, "second password");
  });
});

await step("users delete their accounts", async () => {
  const body = { password: "second password" };
  await everyUser((user) => api.deleteUser({ headers: logins[user], body }));
  for (const name of ["user", "account", "session"]) {
    assert.equal(await db.collection(name).countDocuments(), 0);
  }
});
finish();
