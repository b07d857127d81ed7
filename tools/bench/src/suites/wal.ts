import { open } from "node:fs/promises";
import { join } from "node:path";
import { assert } from "@kvs/env/internal";
import { openWal } from "@kvs/wal/node";
import { GroupCommitter } from "../group-committer.ts";
import { runCallers } from "../load.ts";
import { type Contender, type Suite } from "../suite.ts";

const WRITERS = 64;
const WRITES = 200_000;
const RECORD = new Uint8Array(100).fill(0x6b);
/** The length of the file that the peer `zeroed-file` overwrites, as that of the log's longest segments. */
const ZEROED_BYTES = 64 << 20;

/** The write-ahead log as a library, with its default options. */
export const walSuite: Suite = {
  name: "wal",
  description: "the write-ahead log by itself: durable writes, beside a plain file",
  measures: [
    {
      id: `wal.write.${WRITERS}`,
      unit: "1/s",
      ...writingTo((folder) => openWal(join(folder, "wal-write"))),
      peers: [
        { name: "file", ...writingTo((folder) => openFile(join(folder, "wal-file"), Infinity)) },
        {
          name: "zeroed-file",
          ...writingTo((folder) => openFile(join(folder, "wal-zeroed-file"), ZEROED_BYTES)),
        },
      ],
    },
  ],
};

interface DurableLog {
  write(record: Uint8Array): Promise<unknown>;
  close(): Promise<void>;
}

function writingTo(openLog: (folder: string) => Promise<DurableLog>): Contender {
  let log: DurableLog;
  return {
    prepare: async ({ folder }) => {
      log = await openLog(folder);
      return { type: "ready", dispose: () => log.close() };
    },
    run: (context) => runCallers(WRITERS, context.operations(WRITES), () => log.write(RECORD)),
  };
}

/**
 * Opens a file that gets one `write` and one `fdatasync` for each batch, without framing or checksums.
 *
 * @param fileBytes Infinity for a file that grows. Otherwise the file is first filled with this many
 *   zeros, outside the measured time, so that no sync has to change its length.
 */
async function openFile(path: string, fileBytes: number): Promise<DurableLog> {
  const file = await open(path, "w");
  if (fileBytes !== Infinity) await file.writeFile(new Uint8Array(fileBytes));
  await file.sync();
  const writeDurableAt = async (batch: Uint8Array, position: number): Promise<void> => {
    const { bytesWritten } = await file.write(batch, 0, batch.length, position);
    assert(bytesWritten === batch.length, "a batch is written by one call");
    await file.datasync();
  };
  const committer = new GroupCommitter({ writeDurableAt }, fileBytes);
  return { write: (record) => committer.write(record), close: () => file.close() };
}
