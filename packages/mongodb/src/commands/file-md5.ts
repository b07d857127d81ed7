/** `filemd5`, with which some drivers end an upload to GridFS. */
import { Binary, type Turns, decodeExact, encodeDocument } from "@kvs/codec";
import type { Hashes } from "@kvs/env";
import { CURSOR_BATCH_BYTES, CURSOR_BATCH_DEFAULT, Encoded } from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { mongoError, numberedError, unsupported } from "./errors.ts";
import { documentFrom, membersOf, numberIn } from "./members.ts";

/** MongoDB's number for a file that lacks a chunk. */
const CHUNKS_OUT_OF_ORDER = 10_040;

export async function fileMd5(
  command: Command,
  { executor, context }: Scope,
  { hashes, turns }: { readonly hashes: Hashes | undefined; readonly turns: Turns },
): Promise<Reply> {
  const hash = hashes?.createMd5?.();
  if (hash === undefined) throw unsupported("filemd5 in an environment without MD5");
  const collection = `${membersOf(command).text("root") ?? "fs"}.chunks`;
  const filter = documentFrom({
    files_id: documentFrom({ $eq: command.body.stored(command.name) }),
  });
  const query = new Encoded(documentFrom({ filter, sort: encodeDocument({ n: 1 }) }));
  const chunks = await executor.execute({ type: "find", collection, query }, context);
  try {
    let numChunks = 0;
    for (let isEnd = false; !isEnd;) {
      if (command.signal.aborted) throw mongoError("Interrupted", "the operation was canceled");
      const step = await chunks.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      for (const { data } of step.items) hash.update(bytesOfChunk(data, numChunks++));
      ({ isEnd } = step);
      await turns.wait();
    }
    return { numChunks, md5: hash.hexDigest() };
  } finally {
    await chunks.close();
  }
}

function bytesOfChunk(stored: Uint8Array, expected: number): Uint8Array {
  const chunk = decodeExact(stored);
  if (numberIn(memberOf(chunk, "n") ?? null) !== expected)
    throw numberedError(
      CHUNKS_OUT_OF_ORDER,
      `chunks out of order: chunk ${expected} is missing or duplicated`,
    );
  const data = memberOf(chunk, "data");
  if (data instanceof Uint8Array) return data;
  if (data instanceof Binary) return data.bytes;
  throw mongoError("TypeMismatch", `the "data" field of chunk ${expected} must be binary data`);
}
