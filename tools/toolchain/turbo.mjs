/** Runs turbo without its telemetry. A script of package.json cannot set the variable in a way that every shell reads. */
import { createRequire } from "node:module";

process.env.TURBO_TELEMETRY_DISABLED = "1";
createRequire(import.meta.url)("../../node_modules/turbo/bin/turbo");
