/**
 * The file `shared/owner`, by which the owner of a folder tells the other processes how to reach it.
 *
 *   note = checksum (4: CRC-32 of the document, little-endian) length (varint) document
 *
 * It is overwritten in place, since Windows refuses to rename over a file that somebody reads, and never synced, since no
 * owner survives a crash. A reader that finds it torn looks again.
 */
import { ByteReader, ByteWriter, crc32, decodeDocument, encodeDocument } from "@kvs/codec";
import { type Disk, type KeyContext, isKvsError, readFile, writeFullyAt } from "@kvs/env/internal";

export interface OwnerNote {
  /** A copy of the folder has a copy of the note, which leads to the owner of the original. */
  readonly folder: string;
  readonly address: string;
  /** Both sides of a connection prove that they know it. With a `masterKeyName`, that key has wrapped it. */
  readonly secret: Uint8Array;
  readonly masterKeyName?: string;
  /** The options that all processes must have in common, by their names. */
  readonly settings: Readonly<Record<string, string | number>>;
}

/** What the secret of an encrypted folder is wrapped for. No data key has the number 0. */
export const SECRET_CONTEXT: KeyContext = { storeId: "0".repeat(16), keyId: 0 };

const NOTE_BYTES_MAX = 4096;

export function sharedPaths(
  folder: string,
): Readonly<Record<"directory" | "lock" | "note", string>> {
  const directory = `${folder}/shared`;
  return { directory, lock: `${directory}/lock`, note: `${directory}/owner` };
}

export async function writeNote(disk: Disk, folder: string, note: OwnerNote): Promise<void> {
  const document = encodeDocument({ ...note });
  const writer = new ByteWriter({ initialBytes: NOTE_BYTES_MAX });
  writer.u32(crc32(document));
  writer.varint(document.length);
  writer.bytes(document);
  const file = await disk.open(sharedPaths(folder).note, { create: true });
  try {
    await writeFullyAt(file, writer.view(), 0);
  } finally {
    await file.close();
  }
}

/** @returns `undefined` if there is none, or it is being written. @throws {KvsError} errors of the disk. */
export async function readNote(disk: Disk, folder: string): Promise<OwnerNote | undefined> {
  const bytes = await readFile(disk, sharedPaths(folder).note, NOTE_BYTES_MAX);
  if (bytes === undefined) return undefined;
  try {
    const reader = new ByteReader(bytes);
    const checksum = reader.u32();
    const document = reader.bytes(reader.varint());
    if (checksum !== crc32(document)) return undefined;
    return decodeDocument(document) as unknown as OwnerNote;
  } catch (error) {
    if (isKvsError(error) && error.code.startsWith("CODEC_")) return undefined;
    throw error;
  }
}
