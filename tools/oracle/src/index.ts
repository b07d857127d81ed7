/** The generator of calls and the code that makes them on KVS, for comparisons without MongoDB. */
export { type DrawnKind, drawOfKind } from "./draw-scenario.ts";
export { KvsSide } from "./kvs-side.ts";
export { showAnswer, showCall } from "./report.ts";
export { type Answer, type Call, isRead } from "./scenario.ts";
export { show } from "./show.ts";
