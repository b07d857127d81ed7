/** For the other packages of KVS. These names may change in any release. */
export { LongValueCopier } from "./long-value-copier.ts";
export { TailMove } from "./tail-move.ts";
