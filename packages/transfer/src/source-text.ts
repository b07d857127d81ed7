import { TransferFailure } from "./transfer-failure.ts";
import { peek } from "./record-text.ts";

/** Enough to know a file by. */
const HEAD_BYTES = 4;

/** What people take for text, by its first bytes, and what to do with it. */
const OTHER_FILES: readonly (readonly [bytes: readonly number[], advice: string])[] = [
  [[0x50, 0x4b, 0x03, 0x04], "it is a workbook or a ZIP file; save the sheet as CSV, or unpack it"],
  [[0xd0, 0xcf, 0x11, 0xe0], "it is an Excel workbook; save the sheet as CSV"],
  [[0x1f, 0x8b], "it is compressed; unpack it: gunzip -c FILE | kvsctl import COLLECTION -"],
  [
    [0x28, 0xb5, 0x2f, 0xfd],
    "it is compressed; unpack it: zstd -dc FILE | kvsctl import COLLECTION -",
  ],
];

/**
 * The text of a file in UTF-8, whatever it was written in.
 *
 * @param encoding As the Encoding Standard calls it. Default: UTF-16 with a byte order mark, or UTF-8.
 * @throws {TransferFailure} if there is no such encoding, or the file is no text.
 */
export async function* asUtf8(
  chunks: AsyncIterable<Uint8Array>,
  path: string,
  encoding: string | undefined,
): AsyncGenerator<Uint8Array, void, undefined> {
  const begun = await peek(chunks, HEAD_BYTES);
  for (const [bytes, advice] of OTHER_FILES) {
    const isIt = bytes.every((byte, at) => begun.head[at] === byte);
    if (isIt) throw new TransferFailure(`${path} is not a text file: ${advice}`);
  }
  const decoder = decoderOf(encoding ?? encodingOf(begun.head, path));
  if (decoder.encoding === "utf-8") {
    yield* begun.chunks; // a byte that is none spoils only its own record
    return;
  }
  const encoder = new TextEncoder();
  try {
    for await (const chunk of begun.chunks) {
      yield encoder.encode(decoder.decode(chunk, { stream: true }));
    }
    yield encoder.encode(decoder.decode());
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const message = `${path} is not valid ${decoder.encoding}; specify its encoding with --encoding`;
    throw new TransferFailure(message, { cause: error });
  }
}

function encodingOf(head: Uint8Array, path: string): string {
  if (head[0] === 0xff && head[1] === 0xfe) return "utf-16le";
  if (head[0] === 0xfe && head[1] === 0xff) return "utf-16be";
  if (!head.subarray(0, HEAD_BYTES).includes(0)) return "utf-8";
  throw new TransferFailure(
    `${path} has zero bytes, like UTF-16 without a byte order mark; pass --encoding utf-16le or utf-16be`,
  );
}

function decoderOf(encoding: string): InstanceType<typeof TextDecoder> {
  try {
    return new TextDecoder(encoding, { fatal: true });
  } catch (error) {
    const message = `unknown encoding ${encoding}; files from Excel often use windows-1252`;
    throw new TransferFailure(message, { cause: error });
  }
}
