/** For the other packages of KVS. These names may change in any release. */
export { rotateLogKeys } from "../replication/data-log.ts";
