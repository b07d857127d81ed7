const PACKER = "packages/query/test/engine/background/index-packer.slow.test.ts";
const VIEW = "packages/query/test/indexes/packed/packed-view.slow.test.ts";

/** Deliberate bugs of pending rows and of the packer, and the tests and seeds that notice them. */
export const mutants = [
  {
    id: "packed.unlisted-delete",
    breaks: "a deleted document is not listed as pending",
    file: "packages/query/src/indexes/packed/pending-writes.ts",
    find: "        hasPuts = true;\n      }",
    replace: "        hasPuts = true;\n      } else continue;",
    tests: { [PACKER]: "deleteMany" },
    seeds: { search: 1 },
  },
  {
    id: "packed.lose-rest-of-row",
    breaks: "a pending row is deleted although only some of its documents were packed",
    file: "packages/query/src/indexes/packed/packed-snapshot.ts",
    find: "const others = idKeys.slice(count);",
    replace: "const others = idKeys.slice(0, 0);",
    tests: { [PACKER]: "insertMany" },
    seeds: { search: 1 },
  },
  {
    id: "packed.ready-early",
    breaks: "an index is ready after the first slice of its build",
    file: "packages/query/src/engine/background/index-packer.ts",
    find: "this.#isWalked = !slice.isFull;",
    replace: "this.#isWalked = true;",
    tests: { [PACKER]: "takes a slice at a time" },
    seeds: { search: 1 },
  },
  {
    id: "packed.ignore-generation",
    breaks: "a packing is committed on rows that it has not read",
    file: "packages/query/src/engine/background/index-packer.ts",
    find: "if (generationOf(await rows.readForWrite(key)) !== generation) return [];",
    replace: "",
    tests: { [PACKER]: "a packing is not committed if another has come" },
  },
  {
    id: "packed.keep-others-writes",
    breaks:
      "a query takes documents from the cache that a later write, or another transaction, has left there",
    file: "packages/query/src/indexes/packed/pending-documents.ts",
    find: "if (base !== undefined) this.#noteLacking(base);",
    replace: "",
    tests: { [VIEW]: "follows a transaction's writes and savepoints" },
    seeds: { search: 2 },
  },
  {
    id: "packed.keep-old-version",
    breaks: "a query takes what was derived from another version of a document",
    file: "packages/query/src/indexes/packed/pending-documents.ts",
    find: "if (ids.get(name)?.version === version) return",
    replace: "if (ids.has(name)) return",
    tests: { [VIEW]: "is derived once for a series of queries" },
    seeds: { search: 1 },
  },
  {
    id: "packed.skip-predicate",
    breaks: "a serializable search commits although its matches have changed",
    file: "packages/txn/src/transactions/transaction.ts",
    find: "if (query !== undefined) query.isOutdated = true;",
    replace: "if (query !== undefined) void query;",
    tests: { [VIEW]: "write skew through a search is refused" },
    seeds: { search: 1 },
  },
];
