/** The process of a job of `pnpm sim` or `pnpm fuzz`. */
import { serveSeeds } from "./jobs.ts";
import { scenarios } from "./registry.ts";

serveSeeds(scenarios);
