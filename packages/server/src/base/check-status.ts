/** The state of one resource that the server needs. */
export type CheckStatus = "ok" | "warn" | "fail" | "unknown";
