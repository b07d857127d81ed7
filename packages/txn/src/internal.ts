/** For the other packages of KVS. These names may change in any release. */
export { refuseForeignData, refuseServerFolder } from "./foreign-data.ts";
export { isFullyEncrypted } from "./keys/encrypt-existing.ts";
export { NO_INITIAL_FORMAT, baselineFormat, isOnlyReading } from "./store-format.ts";
