/** For the other packages of KVS. These names may change in any release. */
export { isSameRange } from "./compare-bytes.ts";
export { BASELINE_FORMAT, EXTENDED_RULES, FORMAT_25, SHARED_PAGES } from "./data-format.ts";
export { SKIP_OF, ValueSkipper } from "./value-skipper.ts";
