import { enableCompileCache, flushCompileCache } from "node:module";
import { fileURLToPath } from "node:url";

// The server's program in a world of its own: the first argument is `HostSettings` as JSON, the others are the
// server's. A node seldom comes to its end, so what was compiled is kept at once.
enableCompileCache(fileURLToPath(new URL("../node_modules/.cache/compile", import.meta.url)));
const { serve } = await import("@kvs/server-app");
const { openWorld } = await import("./cluster/host-world.ts");
flushCompileCache();
const [settings] = process.argv.splice(2, 1);
await serve((trace, network, compressors) =>
  openWorld(JSON.parse(settings!), { trace, network, compressors }),
);
