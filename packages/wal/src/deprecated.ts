import { SEAL_BLOCK_BYTES_MAX, SEAL_BLOCK_BYTES_MIN } from "./wal-options.ts";

/** @deprecated Use `SEAL_BLOCK_BYTES_MAX`. */
export const SEAL_RUN_BYTES_MAX: number = SEAL_BLOCK_BYTES_MAX;
/** @deprecated Use `SEAL_BLOCK_BYTES_MIN`. */
export const SEAL_RUN_BYTES_MIN: number = SEAL_BLOCK_BYTES_MIN;
