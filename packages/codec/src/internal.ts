/** For the other packages of KVS. These names may change in any release. */
export { EXTENDED_RULES } from "./data-format.ts";
