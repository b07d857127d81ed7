/** For the other packages of KVS. These names may change in any release. */
export { isSameRange } from "./compare-bytes.ts";
export { EXTENDED_RULES, SHARED_PAGES } from "./data-format.ts";
export { FIXED_LENGTH_OF, INNER_VALUES_OF } from "./msgpack.ts";
