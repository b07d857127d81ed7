/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { HOLD_BYTES_DEFAULT, hashContents, storeContents } from "./backup-source.ts";
export { checkNewStore, guardNewStore } from "./new-store.ts";
export { readLastProofMs } from "./restore.ts";
