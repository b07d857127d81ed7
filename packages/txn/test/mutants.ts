/** Deliberate bugs of the store, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "txn.horizon-ignores-floor",
    breaks: "writes and the vacuum prune versions within the window",
    file: "packages/txn/src/trees/store-reads.ts",
    find: "?? Infinity, this.#history.floor)",
    replace: "?? Infinity, this.#publisher.publishedTs)",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "every version within the window" },
  },
  {
    id: "txn.drop-ignores-horizon",
    breaks: "a dropped space is freed while a snapshot still reads it",
    file: "packages/txn/src/maintenance/drop-reclaimer.ts",
    find: "droppedBy(reads.horizon)",
    replace: "droppedBy(Number.MAX_SAFE_INTEGER)",
    tests: {
      "packages/txn/test/maintenance/drop-reclaimer.test.ts": "an older snapshot keeps all of it",
    },
  },
  {
    id: "txn.drop-leaks-long-values",
    breaks: "a leaf of a dropped space is freed without the pages of its values",
    file: "packages/btree/src/prefix-removal.ts",
    find: "mayGoWhole && tryWriteOrphans(this.#list, view)",
    replace: "mayGoWhole",
    tests: { "packages/btree/test/prefix-removal.slow.test.ts": "two removals keep" },
  },
  {
    id: "txn.orphans-freed-twice",
    breaks: "after a crash, freeing a dropped space frees pages that were reused",
    file: "packages/btree/src/orphan-removal.ts",
    find: "this.#freedBelow = freedBelow;",
    replace: "",
    tests: { "packages/btree/test/prefix-removal.slow.test.ts": "two removals keep" },
  },
  {
    id: "txn.orphans-take-neighbours",
    breaks: "a shared page is freed although it has a piece of another space",
    file: "packages/btree/src/orphan-removal.ts",
    find: "bytes === BODY_BYTES ?",
    replace: "bytes > BODY_BYTES / 2 ?",
    tests: { "packages/btree/test/prefix-removal.slow.test.ts": "two removals keep" },
  },
  {
    id: "txn.orphan-lists-share-key",
    breaks: "a vacuum takes an orphan list for an old version, and its pages leak",
    file: "packages/btree/src/prefix-removal.ts",
    find: " || low.version !== NEWEST_VERSION",
    replace: "",
    tests: { "packages/btree/test/prefix-removal.slow.test.ts": "a vacuum removes no orphan list" },
  },
  {
    id: "txn.unseen-ignores-floor",
    breaks: "versions within the window go if no snapshot is open on them",
    file: "packages/txn/src/trees/store-reads.ts",
    find: "below > this.#history.floor",
    replace: "below > this.#publisher.publishedTs",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "every version within the window" },
  },
  {
    id: "txn.floor-of-header-alone",
    breaks: "after a crash, the floor is that of the last checkpoint",
    file: "packages/txn/src/trees/history.ts",
    find: "Math.max(stored.base, committedTs - stored.windowMs * TICKS_PER_MS)",
    replace: "stored.base",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "a longer window does not reach" },
  },
  {
    id: "txn.floor-of-earlier-process",
    breaks: "the header counts although a later process has pruned",
    file: "packages/txn/src/trees/history.ts",
    find: "history?.logEpoch === logEpoch - 1",
    replace: "history!.logEpoch < logEpoch",
    tests: {
      "packages/txn/test/trees/history.slow.test.ts": "a program without history that prunes",
    },
  },
  {
    id: "txn.floor-rises-under-copy",
    breaks: "a copy gets pruning that its header does not know of",
    file: "packages/txn/src/maintenance/space-reclaimer.ts",
    find: "if (!holds.isHeld) history.useDurableBase();",
    replace: "history.useDurableBase();",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "a copy that began before" },
  },
  {
    id: "txn.floor-not-durable",
    breaks: "an idle store prunes up to a floor that a crash takes back",
    file: "packages/txn/src/maintenance/space-reclaimer.ts",
    find: "history.isFloorLate) await checkpointer.run();",
    replace: "history.isFloorLate) history.noteDurable(history.toHeader()!);",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "a crash after an idle store" },
  },
  {
    id: "txn.stale-candidate",
    breaks: "a reverse scan returns a deleted key",
    file: "packages/txn/src/trees/scan.ts",
    find: "if (this.#isCandidateStale()) this.#beginSeek();",
    replace: "",
    tests: { "packages/txn/test/trees/history.slow.test.ts": "does not return a deleted key" },
  },
  {
    id: "txn.ack-before-durable",
    breaks: "a batch is answered once it is applied, durable or not",
    file: "packages/txn/src/log/publisher.ts",
    find: "this.#waiters.push({ resolve, reject });",
    replace: "this.#waiters.push({ resolve, reject });\n      this.advance(lsn);",
    tests: { "packages/txn/test/reliability.slow.test.ts": "writes that a power cut reorders" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.publish-early",
    breaks: "readers see a batch that is not durable",
    file: "packages/txn/src/log/publisher.ts",
    find: "this.#waiters.push({ resolve, reject });",
    replace: "this.#waiters.push({ resolve, reject });\n      this.#publishedTs = timestamp;",
    tests: {
      "packages/txn/test/reliability.slow.test.ts": "writes that a power cut reorders",
      "tools/simulator/test/storage-directed.slow.test.ts":
        "a reader sees nothing of a batch that is not durable",
    },
  },
  {
    id: "txn.commit-before-mini",
    breaks: "the commit record goes before the rows",
    file: "packages/txn/src/apply/batch-application.ts",
    find: "mini.owner.joinsRows = this.#batch.remaining > 1;",
    replace:
      "mini.owner.joinsRows = this.#batch.remaining > 1;\n    if (this.#batch.remaining > 1) this.#appendCommit();",
    tests: {
      "tools/simulator/test/storage-samples.slow.test.ts":
        "the store recovers from sampled power cuts",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.checkpoint-forgets-freed",
    breaks: "a checkpoint leaves out a page that was freed by a record that is not durable",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "await wal.sync(mini.freedLsn);",
    replace: "",
    tests: {
      "packages/txn/test/recovery/fuzzy-checkpoint.slow.test.ts": "a leaf that is merged away",
    },
  },
  {
    id: "txn.checkpoint-timestamp-lags",
    breaks: "the header of a replicated store names an older batch than its pages hold",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "Math.max(publishedTs, publisher.durableTs)",
    replace: "publisher.durableTs",
    tests: {
      "packages/txn/test/store/replicated-writes.slow.test.ts": "a checkpoint names the last batch",
    },
  },
  {
    id: "txn.skip-page-images",
    breaks: "the first change of a page after a checkpoint is logged without its image",
    file: "packages/txn/src/log/mini-transaction.ts",
    find: "return pageLsn(view) <= this.checkpointLsn;",
    replace: "return false;",
    tests: {
      "tools/simulator/test/storage-samples.slow.test.ts":
        "the store recovers from sampled power cuts",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.skip-compensation",
    breaks: "what undo does is not said to be undo, so that recovery does it once more",
    file: "packages/txn/src/log/mini-transaction.ts",
    find: 'undo !== "none" && owner.timestamp !== 0',
    replace: 'undo !== "none" && owner.timestamp !== 0 && !owner.isCompensation',
    tests: {
      "packages/txn/test/recovery/live-undo.slow.test.ts":
        "a crash anywhere while a batch is taken back",
    },
    seeds: { storage: 3 },
  },
  {
    id: "txn.skip-undo",
    breaks: "recovery leaves batches that were not decided",
    file: "packages/txn/src/store/open-store.ts",
    find: "for (const batch of analysis.losers) {",
    replace: "for (const batch of analysis.losers.slice(0, 0)) {",
    tests: {
      "packages/txn/test/recovery/recovery-crash.slow.test.ts":
        "a crash at each disk call of recovery",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.undo-next-ignored",
    breaks: "undo that was cut short begins anew",
    file: "packages/txn/src/recovery/undo.ts",
    find: "const next = head.previousStart;",
    replace: "const next = batch.lastStart;",
    tests: {
      "packages/txn/test/recovery/recovery-crash.slow.test.ts":
        "a crash at each disk call of recovery",
    },
  },
  {
    id: "txn.undo-last-row-only",
    breaks: "of the rows of a record only the last is taken back",
    file: "packages/txn/src/recovery/undo.ts",
    find: "for (let at = 0; at < head.rows.length; at++) {",
    replace: "for (let at = Math.max(0, head.rows.length - 1); at < head.rows.length; at++) {",
    tests: {
      "packages/txn/test/recovery/recovery-crash.slow.test.ts":
        "a crash at each disk call of recovery",
      "packages/txn/test/recovery/live-undo.slow.test.ts":
        "a batch that meets an unreadable page half way",
    },
  },
  {
    id: "txn.skip-live-undo",
    breaks: "a batch that failed half way is not taken back",
    file: "packages/txn/src/recovery/undo.ts",
    find: "if (guard.isPoisoned) return;",
    replace: "return;",
    tests: {
      "packages/txn/test/recovery/live-undo.slow.test.ts":
        "a batch that meets an unreadable page half way",
    },
  },
  {
    id: "txn.truncate-log-early",
    breaks: "a checkpoint cuts the log of a batch that is under way",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "const firstStart = active?.firstStart;",
    replace: "const firstStart = undefined;",
    tests: {
      "packages/txn/test/recovery/fuzzy-checkpoint.slow.test.ts": "the log is never cut too early",
    },
    seeds: { storage: 10 },
  },
  {
    id: "txn.checkpoint-skips-page",
    breaks: "a checkpoint leaves changed pages in memory",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "await pager.flushBefore(toPageLsn(beginLsn), { syncPages: SYNC_PAGES });",
    replace: "",
    tests: {
      "packages/txn/test/recovery/fuzzy-checkpoint.slow.test.ts": "a leaf that is merged away",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.spares-on-a-tight-disk",
    breaks: "a busy log keeps its segments where pages need the space",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "Math.floor((await this.#freeBytes()) / SPARES_FREE_FACTOR / segmentBytes)",
    replace: "Infinity",
    tests: {
      "packages/txn/test/recovery/checkpoint-schedule.slow.test.ts":
        "a busy log reuses all its segments",
    },
  },
  {
    id: "txn.long-log-on-a-tight-disk",
    breaks: "page images lengthen the log where pages need the space",
    file: "packages/txn/src/recovery/checkpoint-distance.ts",
    find: "(await freeBytes()) * FREE_SHARE",
    replace: "Infinity",
    tests: {
      "packages/txn/test/recovery/checkpoint-schedule.slow.test.ts":
        "the distance between checkpoints is limited by",
    },
  },
  {
    id: "txn.images-counted-forever",
    breaks: "the images before a checkpoint postpone all later checkpoints",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "this.#beginImageCount = imageCount;",
    replace: "",
    tests: {
      "packages/txn/test/recovery/checkpoint-schedule.slow.test.ts":
        "the distance between checkpoints is limited by",
    },
  },
  {
    id: "txn.answers-overtake",
    breaks: "a batch that found its pages is answered before an earlier one that did not",
    file: "packages/txn/src/apply/batch-queue.ts",
    find: "return Promise.resolve(isPublished).then((published) => published);",
    replace: "return isPublished;",
    tests: {
      "packages/txn/test/apply/batch-queue.slow.test.ts":
        "batches of one turn are answered in their",
    },
  },
  {
    id: "txn.copy-without-hold",
    breaks: "the log is cut while a copy reads it",
    file: "packages/txn/src/log/log-holds.ts",
    find: "this.#retentions.add(retention);",
    replace: "this.#retentions.add(retention);\n    retention.release();",
    tests: {
      "packages/txn/test/copies/hot-copy.slow.test.ts":
        "a copy made while writers go on holds a prefix",
    },
  },
  {
    id: "txn.copy-skips-log",
    breaks: "a copy has its pages without the log that makes them whole",
    file: "packages/txn/src/copies/hot-copy.ts",
    find: "for (let base = from; base < end; base += segmentBytes) {",
    replace: "for (let base = end; base < end; base += segmentBytes) {",
    tests: {
      "packages/txn/test/copies/hot-copy.slow.test.ts":
        "a copy made while writers go on holds a prefix",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.free-before-commit",
    breaks: "versions go that a snapshot still sees",
    file: "packages/txn/src/store/store-lifecycle.ts",
    find: "horizon: () => reads.horizon",
    replace: "horizon: () => time.last",
    tests: { "packages/txn/test/trees/snapshots.test.ts": "a snapshot shows the same through" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.reuse-batch-early",
    breaks: "memory is given out again while the batch in it still waits",
    file: "packages/txn/src/base/batch-format.ts",
    find: "batch.set(only.value, writer.position);",
    replace: "batch.set(only.value, writer.position);\n    this.giveBack(batch);",
    tests: {
      "packages/txn/test/base/batch-memory.test.ts": "long values that are put at the same time",
    },
  },
  {
    id: "txn.destroy-key-early",
    breaks: "keys go while pages and log still need them",
    file: "packages/txn/src/keys/key-ring-rotation.ts",
    find: 'const retired = ring.idsIn("retired");',
    replace: 'const retired: number[] = [];\n    await ring.destroy(ring.idsIn("retired"));',
    tests: {
      "packages/txn/test/keys/key-ring-rotation.slow.test.ts":
        "a crash at any moment of a rotation",
    },
  },
  {
    id: "txn.keyring-no-sync",
    breaks: "a file that takes another's place is not durable",
    file: "packages/env/src/small-files.ts",
    find: `    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(newPath, path);
  await disk.syncDirectory(directory);`,
    replace: `  } finally {
    await file.close();
  }
  await disk.rename(newPath, path);`,
    tests: {
      "packages/txn/test/keys/key-ring.test.ts": "a key that is in use survives a power cut",
    },
    seeds: { storage: 1 },
  },
  {
    id: "txn.time-stands-still",
    breaks: "where the wall clock goes back, time waits until it has caught up",
    file: "packages/txn/src/base/timestamp.ts",
    find: "const runningMs = this.#pace.at(monotonicMs);",
    replace: "const runningMs = timestampToMs(this.#last);",
    tests: { "tools/simulator/test/database-lives.test.ts": "a database keeps its promises" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.run-names-next-batch",
    breaks: "a record of a run commits a batch that is not in it",
    file: "packages/txn/src/log/mini-transaction.ts",
    find: "record.u64(this.#timestamp);",
    replace: "record.u64(owner.timestamp);",
    tests: {
      "packages/txn/test/store/replicated-writes.slow.test.ts":
        "a record that a run ends for a split names the last batch in it",
    },
  },
  {
    id: "txn.run-does-not-commit",
    breaks: "recovery takes the records of a run for undecided",
    file: "packages/txn/src/log/mini-transaction.ts",
    find: "isLast || this.owner.isRun;",
    replace: "isLast;",
    tests: {
      "packages/txn/test/store/replicated-writes.slow.test.ts": "wherever the log ends within runs",
    },
  },
  {
    id: "txn.load-skips-sync",
    breaks: "a load commits before the pages that extend the file are durable",
    file: "packages/pager/src/file-extension.ts",
    find: "await Promise.all([this.#syncing, this.#noting(this.#deps.file.datasync())]);",
    replace: "",
    tests: { "packages/txn/test/apply/load-writer.slow.test.ts": "is durable at its answer" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.load-page-looks-logged",
    breaks: "the first change of a page that was never logged has no image",
    file: "packages/pager/src/file-extension.ts",
    find: "this.#lsn = file.header.checkpointLsn;",
    replace: "this.#lsn = file.header.checkpointLsn + 1;",
    tests: { "packages/txn/test/apply/load-writer.slow.test.ts": "mends a torn write of it" },
  },
  {
    id: "txn.load-before-checkpoint",
    breaks: "a load extends the file by pages that redo overwrites",
    file: "packages/txn/src/recovery/checkpoint.ts",
    find: "if (this.#count === 0 || isDue())",
    replace: "if (isDue())",
    tests: { "packages/txn/test/apply/load-writer.slow.test.ts": "redo lays nothing over a load" },
  },
  {
    id: "txn.copy-misses-load",
    breaks: "a copy has the commit of a load without its pages",
    file: "packages/txn/src/copies/hot-copy.ts",
    find: "while (this.#nextPage < pager.pageCount);",
    replace: "while (false);",
    tests: {
      "packages/txn/test/apply/load-writer.slow.test.ts": "a copy that has read its last page",
    },
  },
  {
    id: "txn.rotation-misses-load",
    breaks: "a key goes that a load under way has sealed pages with",
    file: "packages/txn/src/keys/key-ring-rotation.ts",
    find: "await queue.drain();",
    replace: "",
    tests: { "packages/txn/test/apply/load-writer.slow.test.ts": "a rotation keeps the old key" },
  },
  {
    id: "txn.count-misses-next-leaf",
    breaks: "a key whose previous version begins the next leaf is counted twice",
    file: "packages/btree/src/tree-writer.ts",
    find: "slot === entryCount(view) && this.#descent.endsWithinKey",
    replace: "false",
    tests: { "packages/txn/test/log/row-counts.test.ts": "an undone batch changes no count" },
  },
  {
    id: "txn.count-survives-unlogged-commit",
    breaks: "recovery keeps the counts of a checkpoint although a later commit has logged none",
    file: "packages/txn/src/recovery/recovery.ts",
    find: "if ((head.flags & MINI_HAS_COUNTS) === 0) this.#counts = undefined;",
    replace: "",
    tests: { "packages/txn/test/log/row-counts.test.ts": "in format 24, counts survive a close" },
  },
];
