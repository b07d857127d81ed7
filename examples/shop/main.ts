import { serve } from "@hono/node-server";
import { migrate, open } from "kvsdb";
import { definition } from "#definition";
import { createApp } from "./app.ts";
import { startJobs } from "./shop.ts";

const token = process.env.SHOP_TOKEN;
if (!token) throw new Error("SHOP_TOKEN must be set to a secret");

// The folder is shared, so a new release can start while the old one still serves.
const handle = await open(process.env.SHOP_DATA ?? "./data", { shared: true });
await migrate(handle, definition);
const db = handle.with(definition);
await startJobs(db);

const options = { hostname: "127.0.0.1", port: Number(process.env.PORT ?? 3000) };
const server = serve({ ...options, fetch: createApp(db, token).fetch }, ({ port }) => {
  console.log(`listening on http://127.0.0.1:${port}`);
});

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void handle.close()));
}
