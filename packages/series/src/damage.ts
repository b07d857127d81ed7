import { KvsError } from "@kvs/env";

/**
 * - `SERIES_BUCKET_DAMAGED`: a bucket of time series points is corrupt; restore a backup.
 */
export type SeriesErrorCode = "SERIES_BUCKET_DAMAGED";

export function damaged(cause: string): KvsError<SeriesErrorCode> {
  return new KvsError(
    "SERIES_BUCKET_DAMAGED",
    `a time series bucket is damaged: ${cause}; restore the data from a backup`,
    { outcome: "none" },
  );
}

/** Runs `decode`, and reports what the codec finds wrong with the bytes as damage of the bucket. */
export function decoding<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    if (error instanceof KvsError && error.code.startsWith("CODEC_")) throw damaged(error.message);
    throw error;
  }
}
