/** The process of a job with the scenarios of demo-scenario.ts. */
import { serveSeeds } from "../src/jobs.ts";
import { DEMO_SCENARIOS } from "./demo-scenario.ts";

serveSeeds(DEMO_SCENARIOS);
