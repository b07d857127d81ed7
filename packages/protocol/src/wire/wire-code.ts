/** The second field of a response. */
export const ResponseStatus = { OK: 0, ERROR: 1 } as const;

/** The id of a response that answers no request: why the server hangs up. */
export const NO_REQUEST = 0;

/** Bits of the flags of a SCAN. */
export const ScanFlag = { REVERSE: 1, KEYS_ONLY: 2 } as const;

/** The first field of an operation of a BATCH. Only a BATCH_IF may have a CHECK. */
export const OperationCode = { PUT: 0, DELETE: 1, CHECK: 2 } as const;
