/** Deliberate bugs of the log, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "wal.skip-datasync",
    breaks: "groups are written, not made durable",
    file: "packages/wal/src/segment-set.ts",
    find: "await this.fileOf(base).writeDurableAt(part, offset, mayBlock);",
    replace:
      "for (let at = 0; at < part.length;) at += await this.fileOf(base).writeAt(part.subarray(at), offset + at);",
    tests: {
      "packages/wal/test/promises.test.ts": "what is acknowledged is durable at that moment",
      "tools/simulator/test/storage-oracles.slow.test.ts": "at each answer the worst power cut",
    },
    seeds: { storage: 1 },
  },
  {
    id: "wal.ack-before-sync",
    breaks: "a group is acknowledged before it is written",
    file: "packages/wal/src/group-commit.ts",
    find: "await this.#segments.write(group.start, group.bytes.subarray(0, group.length), mayBlock);\n      this.#acknowledge(group);",
    replace:
      "const written = this.#segments.write(group.start, group.bytes.slice(0, group.length), mayBlock);\n      this.#acknowledge(group);\n      await written;",
    tests: {
      "packages/wal/test/promises.test.ts": "what is acknowledged is durable at that moment",
    },
  },
  {
    id: "wal.ignore-epoch",
    breaks: "the remains of a tail that was cut are taken for records",
    file: "packages/wal/src/log-cursor.ts",
    find: "return epoch < this.#epoch;",
    replace: "return false;",
    tests: {
      "packages/wal/test/promises.test.ts": "the remains of a cut tail are not taken for records",
      "tools/simulator/test/storage-special.test.ts": "what a torn group left behind",
    },
  },
  {
    id: "wal.skip-prev-lsn",
    breaks: "what stood at another position is taken for a record",
    file: "packages/wal/src/log-cursor.ts",
    find: "if (header.previousLsn !== this.#previous) {",
    replace: "if (false) {",
    tests: {
      "packages/wal/test/promises.test.ts": "a recycled segment's old records are not taken",
    },
  },
  {
    id: "wal.trust-length",
    breaks: "a length field is believed, whatever the segment holds",
    file: "packages/wal/src/log-cursor.ts",
    find: "readFragmentHeader(this.#view, start - this.#chunkStart, rest, header);",
    replace: "readFragmentHeader(this.#view, start - this.#chunkStart, RECORD_BYTES_MAX, header);",
    tests: { "packages/wal/test/promises.test.ts": "a corrupt length is damage" },
  },
  {
    id: "wal.header-outside-checksum",
    breaks: "checksums cover the payload only",
    file: "packages/wal/src/record-format.ts",
    find: "const CHECKSUM_BYTES = 4;",
    replace: "const CHECKSUM_BYTES = FRAGMENT_HEADER_BYTES;",
    tests: { "packages/wal/test/promises.test.ts": "any flipped bit of a record's header" },
  },
  {
    id: "wal.reuse-nonce",
    breaks: "every fragment or block is sealed with the same nonce",
    file: "packages/wal/src/fragment-seal.ts",
    find: "this.#nonces.writeNext(seal, NONCE_OFFSET);",
    replace: "",
    tests: {
      "packages/wal/test/sealing.slow.test.ts": "no nonce is used twice",
      "packages/wal/test/forged-blocks.test.ts": "no two blocks have one nonce",
    },
  },
  {
    id: "wal.skip-associated-data",
    breaks: "a sealed fragment or block does not say where it belongs",
    file: "packages/wal/src/fragment-seal.ts",
    find: "return this.#bytes.subarray(0, this.#fill);",
    replace: "return new Uint8Array(0);",
    tests: {
      "packages/wal/test/sealing.slow.test.ts": "a sealed record that was moved to another place",
      "packages/wal/test/forged-blocks.test.ts": "a block that was moved to another place",
    },
  },
  {
    id: "wal.trust-run",
    breaks: "what was sealed together is taken, whatever its tag says",
    file: "packages/wal/src/fragment-seal.ts",
    find: 'return isOpened ? text : "not authentic";',
    replace: 'return isOpened || headers.length > 1 ? text : "not authentic";',
    tests: {
      "packages/wal/test/forged-blocks.test.ts": "whatever byte of a block is changed",
    },
  },
  {
    id: "wal.take-part-of-run",
    breaks: "a log may end between records that are sealed together",
    file: "packages/wal/src/log-cursor.ts",
    find: "if (!this.#block.isOpen) this.#recordLsn = lsn;",
    replace: "this.#recordLsn = lsn;",
    tests: {
      "packages/wal/test/sealed-blocks.slow.test.ts": "a block that is torn is cut as a whole",
    },
  },
  {
    id: "wal.skip-directory-sync",
    breaks: "a new segment's name is not made durable",
    file: "packages/wal/src/segment-set.ts",
    find: "await disk.syncDirectory(this.directory);\n    this.#segments.push({ base, bytes, path: this.pathOf(base), file, header: undefined });",
    replace:
      "this.#segments.push({ base, bytes, path: this.pathOf(base), file, header: undefined });",
    tests: {
      "packages/wal/test/promises.test.ts": "what is acknowledged is durable at that moment",
    },
    seeds: { storage: 1 },
  },
  {
    id: "wal.open-by-name",
    breaks: "a segment is taken for what its file is called",
    file: "packages/wal/src/find-segments.ts",
    find: "const isNew = name === NEW_SEGMENT_NAME;",
    replace: "const isNew = false;",
    tests: {
      "packages/wal/test/names.slow.test.ts": "a segment is found under any name that its file had",
    },
  },
  {
    id: "wal.drop-before-archive",
    breaks: "segments go before they were handed out",
    file: "packages/wal/src/truncation.ts",
    find: "return this.#deps.archiver?.archivedTo ?? Infinity;",
    replace: "return Infinity;",
    tests: {
      "packages/wal/test/archiver.test.ts": "no segment goes before the archive has taken it",
    },
  },
  {
    id: "wal.ignore-reserve",
    breaks: "everybody may use the space kept for what is urgent",
    file: "packages/wal/src/wal.ts",
    find: "return this.#deps.space.ensure(bytes, request);",
    replace: "return this.#deps.space.ensure(bytes, { ...request, urgent: true });",
    tests: { "packages/wal/test/log-space.test.ts": "urgent records still have the reserve" },
  },
  {
    id: "wal.drop-reserve",
    breaks: "spare segments go back to the disk with the reserve in them",
    file: "packages/wal/src/log-space.ts",
    find: "await segments.dropBehind(() => this.#endFor(keptBytes, false));",
    replace: "await segments.dropBehind(() => this.#endFor(keptBytes, true));",
    tests: { "packages/wal/test/log-space.test.ts": "spare segments go back to the disk" },
  },
  {
    id: "wal.trust-last-group",
    breaks: "on a full disk the last group is not written once more",
    file: "packages/wal/src/open-log.ts",
    find: "if (!isNoSpace(error)) throw error;\n    if (!(await rewriteInLog",
    replace: "if (isNoSpace(error)) return;\n    if (!(await rewriteInLog",
    tests: {
      "packages/wal/test/faults.slow.test.ts": "and the disk is full when the log opens again",
    },
  },
  {
    id: "wal.ignore-retention",
    breaks: "truncation does not ask what others still need",
    file: "packages/wal/src/truncation.ts",
    find: "return this.#deps.retentions.minimum;",
    replace: "return Infinity;",
    tests: {
      "packages/wal/test/retention.test.ts": "a shared log keeps what any of its users needs",
    },
  },
  {
    id: "wal.end-behind-header",
    breaks: "after a torn first record, the log ends right behind its segment's header",
    file: "packages/wal/src/tail-repair.ts",
    find: "if (isHead || !isAtHeader || walk.lastStart !== undefined) return walk;",
    replace: "return walk;",
    tests: {
      "packages/wal/test/tail-repair.test.ts": "a crash tears the first record of a segment",
    },
  },
  {
    id: "wal.records-share-buffer",
    breaks: "records returns views into a buffer that the reader overwrites",
    file: "packages/wal/src/durable-records.ts",
    find: "payload: new Uint8Array(payload) }",
    replace: "payload }",
    tests: { "packages/wal/test/durable-records.test.ts": "payloads stay valid" },
  },
  {
    id: "wal.records-ignore-cut",
    breaks: "a reader continues beyond the position at which the log was cut",
    file: "packages/wal/src/durable-records.ts",
    find: "state.position !== undefined && state.position > end",
    replace: "false",
    tests: { "packages/wal/test/durable-records.test.ts": "a reader beyond the cut fails" },
  },
  {
    id: "wal.write-keeps-caller-buffer",
    breaks: "a write that waits for space does not copy its payload",
    file: "packages/wal/src/record-writer.ts",
    find: "payload: new Uint8Array(payload),",
    replace: "payload,",
    tests: { "packages/wal/test/record-writer.test.ts": "the caller may reuse its Buffer" },
  },
];
