import { serve } from "@hono/node-server";
import { open } from "kvsdb";
import { createApp } from "./app.ts";

const db = await open("./data");
const app = await createApp(db);

const options = { hostname: "127.0.0.1", port: Number(process.env.PORT ?? 3000) };
const server = serve({ ...options, fetch: app.fetch }, ({ port }) => {
  console.log(`listening on http://127.0.0.1:${port}`);
});

for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void db.close()));
}
