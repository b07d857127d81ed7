/** Runs the class that docs/files.md prints. */
import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { finished, pipeline } from "node:stream/promises";
import { pathToFileURL } from "node:url";
import { connect } from "@kvs/client";
import type { Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { readExamples } from "../src/api-page.ts";
import { ServerProcess } from "../src/server-process.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

interface Files {
  stat(name: string): Promise<{ size: number } | undefined>;
  createWriteStream(name: string): Writable;
  createReadStream(file: unknown, range?: { start?: number; end?: number }): Readable;
  delete(name: string): Promise<boolean>;
  sweep(idleSince?: Date): Promise<void>;
}

const CHUNK = 256 << 10;
const BYTES = randomBytes(2 * CHUNK + 100);
const FUTURE = new Date(8e15);

let [data, folder, url] = ["", "", ""];
let server: ServerProcess;
let db: Database;
let FileStore: new (database: Database) => Files;
let files: Files;

beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "kvs-files-"));
  folder = await mkdtemp(join(import.meta.dirname, ".scratch-"));
  await writeFile(join(folder, "recipe.ts"), (await readExamples("docs/files.md"))[0]!);
  ({ FileStore } = await import(pathToFileURL(join(folder, "recipe.ts")).href));
  server = await ServerProcess.start(join(data, "server"));
  url = `kvs://127.0.0.1:${server.port}`;
  db = await connect(url);
  files = new FileStore(db);
});

afterEach(() => files.delete("f"));

afterAll(async () => {
  await db.close();
  await server.stop();
  for (const each of [data, folder]) await rm(each, { recursive: true });
});

function put(content: Uint8Array | string): Promise<void> {
  return finished(files.createWriteStream("f").end(content));
}

async function read(range?: { start?: number; end?: number }): Promise<Buffer> {
  return buffer(files.createReadStream(await files.stat("f"), range));
}

/** An upload that has stored two chunks. */
async function begin(): Promise<Writable> {
  const upload = files.createWriteStream("f");
  await new Promise((resolve) => upload.write(BYTES, resolve));
  return upload;
}

async function stored(database = db): Promise<string> {
  const [chunks, loose] = [database.collection("files.chunks"), database.collection("files.loose")];
  return `${await chunks.count()} chunks, ${await loose.count()} loose`;
}

test("files and ranges come back exactly, at each edge of a chunk", async () => {
  for (const size of [0, 1, CHUNK, CHUNK + 1, BYTES.length]) {
    await put(BYTES.subarray(0, size));
    expect((await read()).equals(BYTES.subarray(0, size))).toBe(true);
  }
  const edges = [0, CHUNK - 1, CHUNK, BYTES.length - 1, BYTES.length];
  for (const [at, start] of edges.entries()) {
    for (const end of edges.slice(at))
      expect((await read({ start, end })).equals(BYTES.subarray(start, end + 1))).toBe(true);
  }
  for (const range of [{ start: -1 }, { start: 2, end: 1 }, { end: Number.NaN }])
    await expect(read(range)).rejects.toThrow(RangeError);
});

test("a file appears and is replaced whole, and the last of several uploads stays", async () => {
  const upload = await begin();
  expect(await files.stat("f")).toBeUndefined();
  await Promise.all([put("one"), put("two"), put("six")]);
  expect(String(await read())).toMatch(/^(one|two|six)$/);

  await finished(upload.end());

  expect((await read()).equals(BYTES)).toBe(true);
  expect(await stored()).toBe("3 chunks, 0 loose");
});

test("a source that fails leaves the previous file, and nothing else", async () => {
  await put("old");
  const upload = await begin();
  const closed = new Promise((resolve) => upload.on("close", resolve));
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield BYTES;
    throw new Error("cut off");
  }

  await expect(pipeline(failing, upload)).rejects.toThrow("cut off");
  await closed;

  expect([String(await read()), await stored()]).toEqual(["old", "1 chunks, 0 loose"]);
});

test("a sweep removes the chunks of a killed process once they are old", async () => {
  await put("old");
  const program = `import { connect } from "@kvs/client"; import { FileStore } from "./recipe.ts";
    new FileStore(await connect("${url}")).createWriteStream("f")
      .write(new Uint8Array(${BYTES.length}), () => process.kill(process.pid, "SIGKILL"));`;
  await writeFile(join(folder, "killed.ts"), program);
  await once(spawn(process.execPath, [join(folder, "killed.ts")], { stdio: "inherit" }), "exit");

  await files.sweep();
  expect(await stored()).toBe("3 chunks, 1 loose");
  await Promise.all([files.sweep(FUTURE), files.sweep(FUTURE)]);

  expect([String(await read()), await stored()]).toEqual(["old", "1 chunks, 0 loose"]);
});

test.each([0, CHUNK])(
  "an upload that a sweep has given up fails with %i more bytes",
  async (more) => {
    const upload = await begin();
    await files.sweep(FUTURE);

    await expect(finished(upload.end(BYTES.subarray(0, more)))).rejects.toThrow(
      "idle for too long",
    );

    expect([await files.stat("f"), await stored()]).toEqual([undefined, "0 chunks, 0 loose"]);
  },
);

test("a file stays whole if the answer to its last commit is lost", async () => {
  const upload = await begin();
  const transaction = db.transaction.bind(db);
  using _lost = vi.spyOn(db, "transaction").mockImplementationOnce(async (body) => {
    await transaction(body);
    throw new Error("no answer");
  });

  await expect(finished(upload.end())).rejects.toThrow("no answer");
  await files.sweep(FUTURE);

  expect((await read()).equals(BYTES)).toBe(true);
});

test.each(["deleted", "replaced"])(
  "a reader that waits while its file is %s gets an error",
  async (how) => {
    await put(new Uint8Array(4 * CHUNK));
    const reader = files.createReadStream(await files.stat("f"));
    await once(reader, "readable");

    await (how === "deleted" ? files.delete("f") : put(new Uint8Array(4 * CHUNK)));

    await expect(text(reader)).rejects.toThrow("deleted or replaced");
  },
);

test("a file above the 60 MiB of a transaction passes through streams that hold two chunks", async () => {
  await using embedded = await open(join(data, "embedded"));
  const store = new FileStore(embedded);
  const [written, found, upload] = [
    createHash("sha1"),
    createHash("sha1"),
    store.createWriteStream("f"),
  ];
  let heldBytes = 0;
  async function* source(): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < 340; at++) {
      if (at % 100 === 1) {
        const storedBytes = CHUNK * (await embedded.collection("files.chunks").count());
        heldBytes = Math.max(heldBytes, at * 200_000 - storedBytes);
      }
      written.update(BYTES.subarray(at, at + 200_000));
      yield BYTES.subarray(at, at + 200_000);
    }
  }

  await pipeline(source, upload);
  const file = await store.stat("f");
  for await (const part of store.createReadStream(file) as AsyncIterable<Buffer>) {
    heldBytes = Math.max(heldBytes, part.length);
    found.update(part);
  }
  await store.delete("f");

  expect([file?.size, found.digest("hex")]).toEqual([68_000_000, written.digest("hex")]);
  expect(heldBytes).toBeLessThanOrEqual(2 * CHUNK);
  expect(await stored(embedded)).toBe("0 chunks, 0 loose");
});
