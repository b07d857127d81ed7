import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openBTree } from "../src/btree.ts";
import { openPager } from "../src/pager.ts";
import { type OpenReplicaOptions, openReplica } from "../src/raft.ts";
import { openStore } from "../src/txn.ts";
import { openWal } from "../src/wal.ts";

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-layers-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

const SOLE_NODE: OpenReplicaOptions = {
  self: 1,
  members: [1],
  machine: { apply: () => undefined, snapshot: () => [], restore: () => Promise.resolve() },
  network: { cluster: 1, host: "127.0.0.1", port: 0, addressOf: () => undefined },
};

/** `blocked`: if a folder has this name, the open fails after it has taken the lock. */
const OPENERS = [
  { name: "openWal", open: openWal, blocked: "segment.new" },
  { name: "openPager", open: openPager, blocked: "pages.new" },
  { name: "openBTree", open: openBTree, blocked: "pages.new" },
  { name: "openStore", open: openStore, blocked: "log/segment.new" },
  {
    name: "openReplica",
    open: (path: string) => openReplica(path, SOLE_NODE),
    blocked: "snapshot",
  },
];

test.for(OPENERS)("$name makes its folder, and holds it until it is closed", async ({ open }) => {
  const path = join(await newFolder(), "not", "there");
  const first = await open(path);

  await expect(open(path)).rejects.toMatchObject({ code: "DISK_LOCKED" });

  await Promise.race([first.close(), first.close()]);
  await (await open(path)).close();
});

test.for(OPENERS)("$name unlocks the folder if it fails", async ({ open, blocked }) => {
  const path = await newFolder();
  await mkdir(join(path, blocked), { recursive: true });

  await expect(open(path)).rejects.toMatchObject({ name: "KvsError" });

  await rm(join(path, blocked), { recursive: true });
  await (await open(path)).close();
});

test.for(OPENERS)("$name refuses a path that is a file", async ({ open }) => {
  const path = join(await newFolder(), "file");
  await writeFile(path, "");

  await expect(open(path)).rejects.toMatchObject({ code: expect.stringMatching(/^DISK_/) });
});

test.for([
  [{}, 64 << 10],
  [{ segmentBytes: 4096 }, 4096],
] as const)("a new log with the options %j has a segment of %i bytes", async ([options, bytes]) => {
  const path = await newFolder();

  await (await openWal(path, options)).close();

  const segment = (await readdir(path)).find((name) => name !== "lock")!;
  expect((await stat(join(path, segment))).size).toBe(bytes);
});

test("closing a store rolls back its open transactions", async () => {
  const path = await newFolder();
  const store = await openStore(path);
  const transaction = store.transactions.begin("serializable");
  await transaction.put(Uint8Array.of(1), Uint8Array.of(2));

  await store.close();

  await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_ENDED" });
  await using again = await openStore(path);
  expect(await again.get(Uint8Array.of(1))).toBeUndefined();
});
