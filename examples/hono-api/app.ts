import { zValidator } from "@hono/zod-validator";
import { Hono } from "hono";
import { HTTPException } from "hono/http-exception";
import { type Database, isKvsError } from "kvsdb";
import * as z from "zod";

const Account = z.object({ email: z.email().toLowerCase(), cents: z.int().min(0) });
const Transfer = z.object({ from: z.uuid(), to: z.uuid(), cents: z.int().min(1) });
type Account = z.infer<typeof Account>;
type Transfer = z.infer<typeof Transfer>;

/** The API on any database: a folder, `":memory:"`, a server or a cluster. */
export async function createApp(db: Database): Promise<Hono> {
  const accounts = db.collection<Account>("accounts");
  const transfers = db.collection<Transfer>("transfers");
  // An index that already exists is left as it is, so every start can ask for them.
  await accounts.createIndex({ email: 1 }, { unique: true });
  await transfers.createIndex({ from: 1, _id: -1 });

  const app = new Hono();

  app.post("/accounts", zValidator("json", Account), async (c) => {
    const account = c.req.valid("json");
    const _id = await accounts.insert(account);
    return c.json({ _id, ...account }, 201, { Location: `/accounts/${_id}` });
  });

  app.get("/accounts/:id", async (c) => {
    return c.json((await accounts.get(c.req.param("id"))) ?? noAccount());
  });

  app.get("/accounts/:id/transfers", async (c) => {
    const account = (await accounts.get(c.req.param("id"))) ?? noAccount();
    // Generated ids grow with time, so the index has the newest transfers first.
    const newest = transfers.find({ filter: { from: account._id }, sort: { _id: -1 }, limit: 20 });
    return c.json(await newest.toArray());
  });

  app.post("/transfers", zValidator("json", Transfer), async (c) => {
    const transfer = c.req.valid("json");
    return c.json({ _id: await moveMoney(db, transfer), ...transfer }, 201);
  });

  app.onError((error, c) => {
    if (error instanceof HTTPException) return c.json({ error: error.message }, error.status);
    if (isKvsError(error, "DUPLICATE_KEY")) return c.json({ error: "the address is taken" }, 409);
    if (isKvsError(error, "QUERY_BAD_ID")) return c.json({ error: "this is not an id" }, 400);
    console.error(error);
    // Invite a retry only if it is certain that nothing was written.
    const canRetry = isKvsError(error) && error.retryable && error.outcome === "none";
    return canRetry ? c.json({ error: "try again" }, 503) : c.json({ error: "it failed" }, 500);
  });

  return app;
}

/**
 * Makes all three writes or none: an error rolls the transaction back. After a conflict with another
 * request, KVS runs the body again, so the check of the balance still holds at the commit.
 */
function moveMoney(db: Database, { from, to, cents }: Transfer): Promise<string> {
  return db.transaction(async (tx) => {
    const accounts = tx.collection<Account>("accounts");
    const payer = (await accounts.get(from)) ?? noAccount();
    if (payer.cents < cents) throw new HTTPException(409, { message: "the balance is too low" });

    await accounts.updateOne({ _id: from }, { $inc: { cents: -cents } });
    const { matchedCount } = await accounts.updateOne({ _id: to }, { $inc: { cents } });
    if (matchedCount === 0) noAccount();
    return tx.collection<Transfer>("transfers").insert({ from, to, cents });
  });
}

function noAccount(): never {
  throw new HTTPException(404, { message: "there is no such account" });
}
