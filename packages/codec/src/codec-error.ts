import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * What can be wrong with bytes to decode or a value to encode. Nothing has an effect outside the
 * call, so the outcome is always `none`, and a repetition fails the same way.
 *
 * - `CODEC_TRUNCATED`: the input ends before the value does, or a length points past its end.
 * - `CODEC_MALFORMED`: the bytes are not in the expected format. For example, a tag is unknown, a number has an
 *   overlong encoding, or bytes are left over after the value.
 * - `CODEC_INVALID_UTF8`: a string is not well-formed UTF-8.
 * - `CODEC_DUPLICATE_NAME`: an object has two fields with the same name.
 * - `CODEC_OUT_OF_RANGE`: a number is well-formed, but too large for its type.
 * - `CODEC_UNSUPPORTED`: a value cannot be stored, such as a function, a symbol, a `Set`, a promise, a string with a lone
 *   surrogate, or NaN in a key. Convert it or leave it out.
 * - `CODEC_TOO_DEEP`: arrays and objects are nested deeper than the limit, or contain a circular reference.
 * - `CODEC_TOO_LARGE`: the encoded value exceeds the size limit; make it smaller, or split it.
 * - `CODEC_KEY_TOO_LARGE`: an encoded key would be longer than the limit.
 */
export type CodecErrorCode =
  | "CODEC_TRUNCATED"
  | "CODEC_MALFORMED"
  | "CODEC_INVALID_UTF8"
  | "CODEC_DUPLICATE_NAME"
  | "CODEC_OUT_OF_RANGE"
  | "CODEC_UNSUPPORTED"
  | "CODEC_TOO_DEEP"
  | "CODEC_TOO_LARGE"
  | "CODEC_KEY_TOO_LARGE";

/** Makes the error; the caller throws it, so that the compiler sees where control ends. */
export function codecError(
  code: CodecErrorCode,
  message: string,
  details: ErrorDetails = {},
): KvsError<CodecErrorCode> {
  return new KvsError(code, message, { outcome: "none", details });
}

/** `CODEC_TRUNCATED` for `neededBytes` at `offset` of an input that ends at `end`. */
export function truncated(
  offset: number,
  neededBytes: number,
  end: number,
): KvsError<CodecErrorCode> {
  return codecError(
    "CODEC_TRUNCATED",
    `unexpected end of input: ${neededBytes} bytes are needed at offset ${offset}, but the input ends at ` +
      `${end}; it is incomplete or damaged`,
    { offset, neededBytes, end },
  );
}

/** `CODEC_MALFORMED` for what is wrong at an offset. */
export function malformed(what: string, offset: number): Error {
  return codecError("CODEC_MALFORMED", `${what}, at offset ${offset}`, { offset });
}
