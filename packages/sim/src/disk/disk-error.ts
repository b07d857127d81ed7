import {
  DISK_ADVICE,
  type DiskErrorCode,
  type ErrorDetails,
  KvsError,
  type Outcome,
  RETRYABLE_DISK_CODES,
} from "@kvs/env/internal";

/** An operating error of the simulated disk. */
export function diskError(
  code: DiskErrorCode,
  path: string,
  outcome: Outcome = "none",
  details: ErrorDetails = {},
): KvsError<DiskErrorCode> {
  return new KvsError(code, `${path}: ${DISK_ADVICE[code]}`, {
    outcome,
    retryable: RETRYABLE_DISK_CODES.includes(code),
    details: { path, ...details },
  });
}
