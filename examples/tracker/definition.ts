import { type DocumentOf, type TypedDatabase, defineDatabase } from "kvsdb";
import * as z from "zod";

const text = z.string().trim().min(1).max(200);

const myTeams = { from: "members", match: { email: "$$user.email" }, field: "team" };
const ownedTeams = { from: "teams", match: { owner: "$$user.email" }, field: "_id" };
const inMyTeams = { team: { $in: "$$myTeams" } };
const inOwnedTeams = { team: { $in: "$$ownedTeams" } };
const isMe = { email: "$$user.email" };

export const tracker = defineDatabase({
  collections: {
    attachments: {
      schema: z.object({ team: text, issue: text, name: text, bytes: z.instanceof(Uint8Array) }),
      indexes: [{ key: { team: 1, issue: 1 } }],
      rules: { let: { myTeams, ownedTeams }, read: inMyTeams, insert: inMyTeams, delete: inOwnedTeams },
    },
    teams: {
      schema: z.object({ name: text, owner: z.email() }),
      indexes: [{ key: { owner: 1 } }],
      rules: { let: { myTeams }, read: { _id: { $in: "$$myTeams" } } },
    },
    members: {
      schema: z.object({ team: text, email: z.email().toLowerCase() }),
      indexes: [{ key: { team: 1, email: 1 }, unique: true }, { key: { email: 1, team: 1 } }],
      rules: {
        let: { myTeams, ownedTeams },
        read: { $or: [inMyTeams, isMe] },
        insert: inOwnedTeams,
        delete: { $or: [inOwnedTeams, isMe] },
      },
    },
    issues: {
      schema: z.object({
        team: text,
        title: text,
        author: z.email(),
        status: z.enum(["open", "closed"]).default("open"),
        priority: z.enum(["normal", "urgent"]).default("normal"),
        createdAt: z.date().default(() => new Date()),
      }),
      indexes: [
        { key: { team: 1, status: 1, createdAt: 1, _id: 1 } },
        { key: { title: "search", team: 1 }, language: "english" },
      ],
      rules: {
        let: { myTeams, ownedTeams },
        read: inMyTeams,
        write: { ...inMyTeams, author: "$$user.email", status: "open" },
        delete: inOwnedTeams,
        fixed: ["team"],
      },
    },
  },
  queues: {
    mail: { schema: z.object({ to: z.email(), subject: text, text: z.string() }) },
  },
  migrations: [
    { name: "create teams and issues" },
    { name: "add search" },
    { name: "add attachments" },
    {
      name: "add priorities",
      async run(step) {
        await step.walk<{ title: string; priority?: string }>("issues", ({ title, priority }) => ({
          $set: { priority: priority ?? (/crash/i.test(title) ? "urgent" : "normal") },
        }));
      },
    },
  ],
});

export type Db = TypedDatabase<typeof tracker>;
export type Team = DocumentOf<typeof tracker, "teams">;
export type Issue = DocumentOf<typeof tracker, "issues">;
