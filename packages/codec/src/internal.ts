/** For the other packages of KVS. These names may change in any release. */
export { isSameRange } from "./compare-bytes.ts";
export { BASELINE_FORMAT, FORMAT_25 } from "./data-format.ts";
export { SKIP_OF, ValueSkipper } from "./value-skipper.ts";
