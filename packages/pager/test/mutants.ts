/** Deliberate bugs of the pager, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "pager.skip-wal-rule",
    breaks: "a page overtakes its log",
    file: "packages/pager/src/write-back.ts",
    find: "batch.lsn = Math.max(batch.lsn, cache.pageLsnOf(frame));",
    replace: "",
    tests: {
      "packages/pager/test/write-back.slow.test.ts":
        "no page is on the disk before its log is durable",
      "tools/simulator/test/storage-oracles.slow.test.ts": "no page is written before its log",
      "tools/simulator/test/storage-samples.slow.test.ts":
        "the store recovers from sampled power cuts",
      "packages/txn/test/reliability.slow.test.ts": "pages that leave a small cache",
    },
    seeds: { storage: 1 },
  },
  {
    id: "pager.write-live-frame",
    breaks: "a page changes while it is written",
    file: "packages/pager/src/write-back.ts",
    find: "if (this.#tryWrite(batch)) this.#end(batch, undefined);\n    else void this.#write(batch);",
    replace: `void (async () => {
      const { file, gate, sealer } = this.#deps;
      let failure;
      try {
        if (batch.lsn > gate.durableLsn) await gate.makeDurable(batch.lsn as PageLsn);
        for (const [at, frame] of batch.frames.entries()) {
          const live = cache.memory.bytes(frame);
          sealer.seal(live);
          await writeFullyAt(file.file, live, (batch.first + at) * PAGE_BYTES);
        }
        this.#noteWritten(batch);
      } catch (error) {
        failure = this.#classify(error);
      }
      this.#end(batch, failure);
    })();`,
    tests: {
      "packages/pager/test/write-back.slow.test.ts": "a page that changes while it is written",
      "tools/simulator/test/storage-oracles.slow.test.ts": "nor changes while it is written",
    },
    seeds: { storage: 1 },
  },
  {
    id: "pager.evict-dirty",
    breaks: "a changed page is dropped",
    file: "packages/pager/src/frame-cache.ts",
    find: "return this.recLsn[frame] === CLEAN;",
    replace: "return this.isWriting[frame] === 0;",
    tests: { "packages/pager/test/write-order.test.ts": "no page is evicted that is dirty" },
    seeds: { storage: 1 },
  },
  {
    id: "pager.ignore-checksum",
    breaks: "a damaged page is read",
    file: "packages/pager/src/page-loader.ts",
    find: "if (fault !== undefined) throw",
    replace: 'if (fault !== undefined && fault.reason !== "checksum") throw',
    tests: {
      "packages/pager/test/disk-faults.slow.test.ts":
        "a damaged page is an error for those who need it",
      "tools/simulator/test/storage-damage.slow.test.ts": "a flipped bit, in any byte",
    },
    seeds: { storage: 4 },
  },
  {
    id: "pager.run-ignores-supersede",
    breaks: "a run brings back a page that was replaced while it was read",
    file: "packages/pager/src/page-loader.ts",
    find: "!== loading) continue;\n        this.#loading.delete(id);\n        isTaking",
    replace:
      "!== loading && this.#deps.cache.frameOf(id) !== ABSENT) continue;\n        this.#loading.delete(id);\n        isTaking",
    tests: { "packages/pager/test/page-runs.slow.test.ts": "a run does not bring back a page" },
  },
  {
    id: "pager.read-ahead-ignores-supersede",
    breaks: "a read ahead brings back a page that was freed while it was read",
    file: "packages/pager/src/page-loader.ts",
    find: "!== loading) continue;\n        this.#loading.delete(id);\n        if (!this.#takeIn",
    replace:
      "!== loading && cache.frameOf(id) !== ABSENT) continue;\n        this.#loading.delete(id);\n        if (!this.#takeIn",
    tests: { "packages/pager/test/read-ahead.test.ts": "a page that is freed while it is read" },
  },
  {
    id: "pager.read-ahead-counts-as-use",
    breaks: "pages that were read ahead evict the hot pages",
    file: "packages/pager/src/page-loader.ts",
    find: "this.#takeIn(id, run, at, true)",
    replace: "this.#takeIn(id, run, at)",
    tests: { "packages/pager/test/read-ahead.test.ts": "leaves the hot pages in the cache" },
  },
  {
    id: "pager.run-ignores-write",
    breaks: "a run takes a page from the file while that page is being written",
    file: "packages/pager/src/page-loader.ts",
    find: " && !writeBack.isWriting(id);",
    replace: ";",
    tests: { "packages/pager/test/page-runs.slow.test.ts": "a run leaves out a dropped page" },
  },
  {
    id: "pager.ignore-page-id",
    breaks: "a page in the wrong place is read",
    file: "packages/pager/src/page-loader.ts",
    find: "if (fault !== undefined) throw",
    replace: 'if (fault !== undefined && !fault.reason.endsWith("-id")) throw',
    tests: {
      "packages/pager/test/disk-faults.slow.test.ts": "pages that changed places are found",
    },
  },
  {
    id: "pager.ignore-log-end",
    breaks: "a page is believed whose log is lost",
    file: "packages/pager/src/page-loader.ts",
    find: "if (!isOlder || lsn <= logEndLsn) return;",
    replace: "if (lsn !== 0) return;",
    tests: {
      "packages/pager/test/log-end.test.ts":
        "a page of an earlier life whose log is gone is refused",
      "tools/simulator/test/reliability-rollback.slow.test.ts":
        "a log that went back alone is refused",
    },
  },
  {
    id: "pager.forget-written-lsn",
    breaks: "a lost write is not noticed",
    file: "packages/pager/src/written-lsns.ts",
    find: "    this.#pages[place] = id;\n",
    replace: "",
    tests: { "packages/pager/test/written-lsns.test.ts": "a lost write is found when its page" },
  },
  {
    id: "pager.double-allocate",
    breaks: "one page is given to two owners",
    file: "packages/pager/src/free-space.ts",
    find: "this.#regions[region]!.mark(bits, true);",
    replace: "",
    tests: { "packages/pager/test/allocation.slow.test.ts": "no page is given out twice" },
    seeds: { storage: 1 },
  },
  {
    id: "pager.trim-early",
    breaks: "the file is cut under pages that were used since the mark",
    file: "packages/pager/src/tail-trimmer.ts",
    find: "const { tail } = space;",
    replace: "const tail = space.usedEnd;",
    tests: { "packages/pager/test/tail-trimmer.slow.test.ts": "redo finds its pages" },
  },
  {
    id: "pager.skip-associated-data",
    breaks: "a sealed page may be moved",
    file: "packages/pager/src/page-sealer.ts",
    find: "return page.subarray(PAGE_TYPE_OFFSET, PAGE_TYPE_OFFSET + BOUND_BYTES);",
    replace: "return NOTHING;",
    tests: { "packages/pager/test/page-sealer.slow.test.ts": "a body is bound to its file" },
  },
  {
    id: "pager.reuse-nonce",
    breaks: "two pages are sealed with one nonce",
    file: "packages/pager/src/page-sealer.ts",
    find: "this.#nonces.writeNext(page, PAGE_NONCE_OFFSET);",
    replace: "",
    tests: {
      "packages/pager/test/page-sealer.slow.test.ts": "no two pages are sealed with one nonce",
      "packages/txn/test/keys/encryption.slow.test.ts": "share no nonce of a key",
    },
  },
  {
    id: "pager.skip-header-sync",
    breaks: "the log is cut before the header is durable",
    file: "packages/pager/src/page-file.ts",
    find: "headerPageOf(sequence) * PAGE_BYTES);\n      await this.file.datasync();",
    replace: "headerPageOf(sequence) * PAGE_BYTES);",
    tests: { "packages/pager/test/page-file.slow.test.ts": "a crash at any call of header writes" },
    seeds: { storage: 1 },
  },
];
