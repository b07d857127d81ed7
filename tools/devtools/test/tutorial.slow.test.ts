/** The tutorial's commands and code. Requests stand in for its clicks, which tutorial.rig.ts makes in a browser. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { expect, test } from "vitest";
import { INSTRUCTIONS, PATIENCE_MS, TutorialReader } from "./tutorial-reader.ts";

const EXAMPLE = join(import.meta.dirname, "../../../examples/tracker");
const [ADA, BOB] = ["ada@example.com", "bob@example.com"];

test("the tutorial's files end as those of examples/tracker", () => {
  const written = INSTRUCTIONS.filter((each) => each.type === "file").map(({ path, content }) => [
    path,
    content,
  ]);

  const kept = globSync([".gitignore", "*.*", "{server,web}/*.*"], { cwd: EXAMPLE })
    .filter((path) => path !== "README.md")
    .map((path) => [path.replaceAll("\\", "/"), readFileSync(join(EXAMPLE, path), "utf8")]);

  expect(Object.fromEntries(kept)).toEqual(Object.fromEntries(written));
});

test("the tutorial's first three steps print what it shows", async () => {
  await using reader = await TutorialReader.create();

  await expect(reader.readUpTo("Start the database")).resolves.toBeUndefined();
});

test(
  "each command prints what the tutorial shows, and the tracker outlasts its leader",
  { tags: "deep", timeout: 900_000 },
  async () => {
    await using reader = await TutorialReader.create();
    const origin = reader.withPorts("http://127.0.0.1:3000");
    // The application restarts between requests, so no connection is kept.
    const ask = (url: string, headers: object, init?: RequestInit): Promise<Response> =>
      fetch(new URL(url, origin), {
        headers: { origin, connection: "close", ...headers },
        redirect: "manual",
        ...init,
      });
    const post = (path: string, headers: object, body: string): Promise<Response> =>
      ask(path, headers, { method: "POST", body });
    async function signIn(email: string): Promise<{ cookie: string }> {
      await post(
        "/api/auth/sign-in/magic-link",
        { "content-type": "application/json" },
        JSON.stringify({ email }),
      );
      const { headers } = await ask(await reader.mail(email, "Sign in"), {});
      return { cookie: headers.getSetCookie()[0]!.split(";")[0]! };
    }
    async function connectAs(user: object, hosts: string): ReturnType<typeof connect> {
      const { token } = (await (await ask("/api/auth/token", user)).json()) as { token: string };
      return connect(reader.withPorts(`kvs://${hosts}/tracker`), {
        jwt: token,
        timeoutMs: PATIENCE_MS,
        connectTimeoutMs: PATIENCE_MS,
      });
    }

    await reader.readUpTo("Show live lists");
    const ada = await signIn(ADA);
    expect(await (await ask("/", {})).text()).toContain("<title>Tracker</title>");
    expect((await post("/api/teams", {}, "Website")).status).toBe(401);
    expect((await post("/api/teams", ada, " ")).status).toBe(400);
    const team = await (await post("/api/teams", ada, "Website")).text();

    await reader.readUpTo("Kill the leader");
    const nodes = "127.0.0.1:5001,127.0.0.1:5002,127.0.0.1:5003";
    await using db = await connectAs(ada, nodes);
    const issue = { team, title: "Fix it", author: ADA, status: "open", priority: "normal" };
    await db.collection("issues").insert({ _id: "a", ...issue, createdAt: new Date() });
    expect(await db.collection("issues").count({ priority: "urgent" })).toBe(5);
    await expect(db.queue("mail").add({ to: BOB })).rejects.toMatchObject({ code: "FORBIDDEN" });

    await reader.readUpTo("Restore from the backup");
    const bob = await signIn(BOB);
    expect((await post("/api/close-issue", bob, "a")).status).toBe(404);
    await db.collection("members").insert({ team, email: BOB });
    expect((await post("/api/close-issue", bob, "a")).status).toBe(200);
    expect(await reader.mail(ADA, "Your issue was closed")).toBe(`${BOB} closed "Fix it".`);
    await db.collection("members").deleteOne({ email: BOB });

    await reader.readUpTo("Next steps");
    await using removed = await connectAs(bob, nodes);
    expect(await db.collection("issues").count({ status: "closed" })).toBe(26);
    expect(await removed.collection("issues").count()).toBe(0);
  },
);
