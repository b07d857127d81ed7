import { zValidator } from "@hono/zod-validator";
import { Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { HTTPException } from "hono/http-exception";
import { isKvsError } from "kvsdb";
import * as z from "zod";
import { Customer, Id, Payment, Product } from "./definition.ts";
import { Cart, type Shop, checkOut, recordPayment, refuse, salesReport } from "./shop.ts";

/** @param token What the staff and the payment provider send as their bearer token. */
export function createApp(db: Shop, token: string): Hono {
  const app = new Hono();
  const trusted = bearerAuth({ token });

  app.post("/customers", zValidator("json", Customer), async (c) => {
    return c.json(
      { customerId: await db.collection("customers").insert(c.req.valid("json")) },
      201,
    );
  });
  app.post("/checkout", zValidator("json", Cart), async (c) => {
    return c.json(await checkOut(db, c.req.valid("json")), 201);
  });
  app.post("/webhooks/payment", trusted, zValidator("json", Payment), async (c) => {
    return c.json({ outcome: await recordPayment(db, c.req.valid("json")) });
  });
  app.post("/products", trusted, zValidator("json", Product), async (c) => {
    return c.json({ sku: await db.collection("products").insert(c.req.valid("json")) }, 201);
  });
  app.get("/customers/:_id", trusted, zValidator("param", z.object({ _id: Id })), async (c) => {
    const customer = await db.collection("customers").findOne(c.req.valid("param"), {
      with: { orders: { sort: { _id: -1 }, limit: 20 } },
    });
    return c.json(customer ?? refuse(404, "no such customer"));
  });
  app.get("/sales", trusted, async (c) => c.json(await salesReport(db)));

  app.onError((error, c) => {
    if (error instanceof HTTPException) return c.json({ error: error.message }, error.status);
    if (isKvsError(error, "DUPLICATE_KEY")) return c.json({ error: "it exists already" }, 409);
    console.error(error);
    return c.json({ error: "it failed" }, 500);
  });
  return app;
}
