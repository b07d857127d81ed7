/** `pnpm site` builds the manual into `tools/site/dist/site/html`, and serves it on 127.0.0.1 unless `--no-serve` is given. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { preview } from "vite";
import { buildSite } from "./build-site.ts";

const { values: options } = parseArgs({
  allowNegative: true,
  options: { serve: { type: "boolean", default: true } },
});
const tool = join(import.meta.dirname, "..");
const outDir = await buildSite(join(tool, "..", ".."), join(tool, "dist", "site"));
console.log(`The site is in ${outDir}`);
if (options.serve) {
  // VitePress's own server listens on every interface.
  const server = await preview({
    configFile: false,
    appType: "mpa",
    build: { outDir },
    preview: { host: "127.0.0.1" },
  });
  server.printUrls();
}
