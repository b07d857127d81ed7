/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { HOLD_BYTES_DEFAULT } from "../src/backup-source.ts";
export { checkNewStore, guardNewStore } from "../src/new-store.ts";
export { parseDuration, parseSchedule } from "./schedule.ts";
