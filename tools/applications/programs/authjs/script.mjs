/** Auth.js with sessions in the database. Users sign in by a link, which the script takes in place of a mail server. */
import assert from "node:assert/strict";
import { Auth } from "@auth/core";
import { MongoDBAdapter } from "@auth/mongodb-adapter";
import { MongoClient } from "mongodb";
import { USERS, everyUser, finish, step, uri } from "../steps.mjs";

const BASE = "http://127.0.0.1/auth";
const client = await new MongoClient(uri).connect();
const count = (name) => client.db().collection(name).countDocuments();
const adapter = MongoDBAdapter(client);
const links = new Map();
const sendVerificationRequest = ({ identifier, url }) => void links.set(identifier, url);
const config = {
  secret: "only for this script, and long enough for it",
  basePath: "/auth",
  trustHost: true,
  adapter,
  providers: [{ id: "mail", type: "email", name: "Mail", sendVerificationRequest }],
};
const emailOf = (user) => `user${user}@example.com`;

/** Keeps its cookies, and hands its requests to Auth.js as a web framework does. */
class Browser {
  #cookies = new Map();

  async open(url, init) {
    const cookie = [...this.#cookies].map((pair) => pair.join("=")).join("; ");
    const response = await Auth(new Request(url, { ...init, headers: { cookie } }), config);
    for (const line of response.headers.getSetCookie()) {
      const [, name, value] = /^([^=]+)=([^;]*)/.exec(line);
      this.#cookies.set(name, value);
    }
    return response;
  }

  async submit(path, fields) {
    const { csrfToken } = await (await this.open(`${BASE}/csrf`)).json();
    const body = new URLSearchParams({ ...fields, csrfToken });
    await this.open(`${BASE}/${path}`, { method: "POST", body });
  }

  async askForLink(email) {
    await this.submit("signin/mail", { email });
    return links.get(email);
  }

  async email() {
    return (await (await this.open(`${BASE}/session`)).json())?.user.email;
  }
}
const browsers = await everyUser(() => new Browser());

await step("users sign in by a link, and each session finds its user", async () => {
  await everyUser(async (user) => {
    await browsers[user].open(await browsers[user].askForLink(emailOf(user)));
    assert.equal(await browsers[user].email(), emailOf(user));
  });
  assert.deepEqual([await count("users"), await count("verification_tokens")], [USERS, 0]);
});

await step("a link that all open at once signs in one", async () => {
  const link = await new Browser().askForLink(emailOf(0));
  assert.equal(await count("verification_tokens"), 1);
  const emails = await everyUser(async () => {
    const browser = new Browser();
    await browser.open(link);
    return browser.email();
  });
  assert.deepEqual(emails.filter(Boolean), [emailOf(0)]);
});

await step("an account of another provider leads to its user", async () => {
  await everyUser(async (user) => {
    const { id } = await adapter.getUserByEmail(emailOf(user));
    const account = { provider: "company", providerAccountId: String(user) };
    await adapter.linkAccount({ ...account, type: "oidc", userId: id });
    await adapter.updateUser({ id, name: `User ${user}` });
    assert.equal((await adapter.getUserByAccount(account)).name, `User ${user}`);
  });
});

await step("signing out ends only that session", async () => {
  await everyUser(async (user) => {
    await browsers[user].submit("signout");
    assert.equal(await browsers[user].email(), undefined);
  });
  assert.equal(await count("sessions"), 1);
});

await step("users are deleted with their accounts and sessions", async () => {
  assert.equal(await count("accounts"), USERS);
  await everyUser(async (user) => {
    await adapter.deleteUser((await adapter.getUserByEmail(emailOf(user))).id);
  });
  for (const name of ["users", "accounts", "sessions"]) assert.equal(await count(name), 0);
});
finish();
