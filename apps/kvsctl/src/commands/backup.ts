import { isKvsError } from "@kvs/env";
import { formatSize } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import type { Database } from "@kvs/protocol";
import { wholeCopy, writeCopy } from "@kvs/txn/internal";
import type { DataFolder } from "../data-folder.ts";
import { CUT_OFF_CODES, CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import { withSource } from "../with-source.ts";

/** Between two looks at how far it is. */
const UPDATE_MS = 200;
const CLEAR_LINE = "\r\u001B[K";

/**
 * Copies a server or a folder with all its databases into one file, from whatever machine. The file has its name once it is
 * whole, checked and on the disk. `-` writes to standard output; a pipe that breaks leaves what `backup restore` refuses.
 *
 * The copy travels through a cursor of the ordinary protocol. An HTTP route would need its own login, deadlines and limits,
 * and a web page could trigger it. Each MiB costs a round trip, so 50 ms between the machines allow 20 MB a second.
 */
export async function backup(invocation: Invocation, file: string): Promise<void> {
  const { output } = invocation;
  const bytes = await writeBackup(invocation, file);
  if (bytes === undefined) return;
  if (output.isJson) return output.value({ bytes });
  await output.say(`backed up all databases to ${file} (${formatSize(bytes)})`);
  await output.say(`  restore it with: kvsctl backup restore ${file} --data-dir FOLDER`);
}

/** As `backup`, for the command that always has a folder. */
export async function copy(invocation: Invocation, file: string): Promise<void> {
  const { options, output } = invocation;
  const bytes = await writeBackup(invocation, file);
  if (bytes === undefined) return;
  if (output.isJson) return output.value({ bytes });
  await output.say(`copied ${options.folder?.dataDir} to ${file} (${formatSize(bytes)})`);
}

/**
 * The backup of a folder keeps its data format, so it can be the way back from an upgrade.
 *
 * @returns The size of the file, or `undefined` for standard output.
 */
function writeBackup(invocation: Invocation, file: string): Promise<number | undefined> {
  const write = async (database: Database, folder?: DataFolder): Promise<number | undefined> => {
    // Nobody else uses a store that this process has open, so its copy needs no speed limit.
    const source = folder?.store?.hotCopy({ bytesPerSecond: Infinity }) ?? copyOf(database);
    const chunks = countBytes(source, process.stderr.isTTY && !invocation.output.isJson);
    if (file !== "-") return writeCopy(createNodeEnvironment(), chunks, callersPath(file));
    // A store reuses the buffer of each chunk, so the next one must wait for the write.
    for await (const chunk of chunks)
      await new Promise((resolve) => void process.stdout.write(chunk, resolve));
    return undefined;
  };
  return withSource(invocation, write, { isOfStore: true });
}

async function* copyOf(database: Database): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* wholeCopy(database.backup().copy());
  } catch (error) {
    if (!isKvsError(error, ...CUT_OFF_CODES)) throw error;
    const message = `lost the connection to the server before the backup was complete (${error.code})`;
    throw new CommandFailure(`${message}; run the command again`, { cause: error });
  }
}

/** Shows a person how much there is already: nobody knows the end before it comes. */
async function* countBytes(
  chunks: AsyncIterable<Uint8Array>,
  isShown: boolean,
): AsyncGenerator<Uint8Array, void, undefined> {
  let [bytes, shownMs] = [0, -Infinity];
  try {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      yield chunk;
      const nowMs = performance.now();
      if (!isShown || nowMs - shownMs < UPDATE_MS) continue;
      shownMs = nowMs;
      process.stderr.write(`${CLEAR_LINE}${formatSize(bytes)} copied`);
    }
  } finally {
    if (isShown) process.stderr.write(CLEAR_LINE);
  }
}
