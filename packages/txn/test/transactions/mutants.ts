/** Deliberate bugs of transactions, and the tests and seeds that notice them. */
export const mutants = [
  {
    id: "txn.submitted-write-waits",
    breaks: "a submitted write waits for the memory of one that is queued behind it",
    file: "packages/txn/src/commit/rewrite-memory.ts",
    find: " || isSubmitted(write)) return undefined;",
    replace: ") return undefined;",
    tests: {
      "packages/txn/test/commit/rewrite-memory.slow.test.ts":
        "a submitted write that reads its old value",
    },
  },
  {
    id: "txn.write-passes-victim",
    breaks: "the victim of a deadlock overwrites a later write of its key in an embedded store",
    file: "packages/txn/src/commit/autocommit-write.ts",
    find: "    if (this.#order?.passesVictim(this) === true) return false;\n",
    replace: "",
    tests: {
      "packages/txn/test/commit/autocommit-waits.test.ts": "do not pass the victim",
    },
  },
  {
    id: "txn.skip-point-validation",
    breaks: "a key that was read may have changed when the transaction commits",
    file: "packages/txn/src/isolation/read-set.ts",
    find: "for (const lockKey of this.#points)\n      if (window.isWrittenAfter(lockKey, timestamp)) return lockKey;",
    replace: "",
    tests: {
      "packages/txn/test/transactions/levels.slow.test.ts":
        "serializable transactions show no anomaly",
    },
    seeds: { transactions: 1 },
    shows: /wrong-value|serializable shows|who read past it|write skew|ring|bank/,
  },
  {
    id: "txn.filter-skips-old-value",
    breaks: "a row may cease to match a query's filter before its transaction commits",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "if (before !== undefined && test.matches(key, before)) return true;",
    replace: "",
    tests: {
      "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is judged by the filter",
    },
  },
  {
    id: "txn.filter-forgets-outdated",
    breaks: "a row that has entered an index range is not watched at a newer snapshot",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "query.isOutdated ||=",
    replace: "query.isOutdated =",
    tests: { "packages/txn/test/isolation/filtered-reads.slow.test.ts": "enters the index" },
  },
  {
    id: "txn.skip-range-validation",
    breaks: "a range that was read may have changed when the transaction commits",
    file: "packages/txn/src/isolation/read-set.ts",
    find: "return changeIn(this.#ranges, window, timestamp) ?? changeIn(open, window, timestamp);",
    replace: "return undefined;",
    tests: {
      "packages/txn/test/transactions/levels.slow.test.ts":
        "serializable transactions show no anomaly",
    },
    seeds: { transactions: 1 },
    shows: /wrong-value|serializable shows|unique|phantom|first-committer/,
  },
  {
    id: "txn.skip-write-check",
    breaks: "a key that another has written since may be written",
    file: "packages/txn/src/isolation/conflict-window.ts",
    find: "if (writes !== undefined) {",
    replace: "if (false) {",
    tests: {
      "packages/txn/test/transactions/levels.slow.test.ts": "snapshot transactions show write skew",
    },
    seeds: { transactions: 1 },
    shows: /bank|ring|first-committer|snapshot shows|wrong-value|counter|unique/,
  },
  {
    id: "txn.refresh-without-check",
    breaks: "a transaction moves to a newer moment although it has read what changed",
    file: "packages/txn/src/transactions/transaction.ts",
    find: "if (snapshot === undefined || !isUntouched) {",
    replace: "if (snapshot === undefined) {",
    tests: {
      "packages/txn/test/transactions/levels.slow.test.ts": "snapshot transactions show write skew",
    },
    seeds: { transactions: 1 },
    shows: /bank|ring|shows|wrong-value|phantom/,
  },
  {
    id: "txn.drop-in-flight",
    breaks: "commits do not see writes that are on their way",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "window.note(keys.lockKeys, keys.lockKeySet, batch);",
    replace: "window.note([]);",
    tests: {
      "packages/txn/test/transactions/levels.slow.test.ts":
        "serializable transactions show no anomaly",
    },
    seeds: { transactions: 1 },
    shows: /bank|ring|first-committer|shows|wrong-value|unique/,
  },
  {
    id: "txn.timestamp-before-visibility",
    breaks: "a write counts as older than it is",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "this.#addChanges(commit);",
    replace: "this.#addChanges(commit);\n      entry.timestamp = this.#deps.source.publishedTs;",
    seeds: { transactions: 1 },
    shows: /wrong-value|shows|first-committer|bank|ring/,
  },
  {
    id: "txn.unlock-before-publish",
    breaks: "locks are released before what was written can be read",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "this.#addChanges(commit);",
    replace:
      "this.#addChanges(commit);\n      if (owner !== undefined) this.#deps.locks.releaseAll(owner);",
    seeds: { transactions: 1 },
    shows: /counter|first-committer|wrong-value|bank|shows/,
  },
  {
    id: "txn.forgotten-stay",
    breaks: "transactions that nobody uses any more stay open",
    file: "packages/txn/src/transactions/transactions.ts",
    find: "      this.#abortForgotten();\n",
    replace: "",
    seeds: { transactions: 1 },
    shows: /nobody uses it/,
  },
  {
    id: "txn.rollback-leaks-locks",
    breaks: "a transaction that ends keeps its locks",
    file: "packages/txn/src/transactions/transactions.ts",
    find: "releaseLocks: (owner, error) => this.#locks.releaseAll(owner, error),",
    replace: "releaseLocks: () => undefined,",
    seeds: { transactions: 1 },
    shows: /AssertionFailure|nobody uses it|lost wake-up/,
  },
  {
    id: "txn.write-overtakes",
    breaks: "a write that needs less time goes before one that was called for earlier",
    file: "packages/txn/src/transactions/transactions.ts",
    find: "log.appliesBeforeSync ? new WriteOrder() : undefined;",
    replace: "undefined;",
    tests: { "tools/simulator/test/database-lives.test.ts": "a database keeps its promises" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.answer-what-may-be-lost",
    breaks: "a write is answered by what a crash may take back",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "const durable = this.#untilDurable(write);",
    replace: "const durable = undefined;",
    tests: { "tools/simulator/test/database-lives.test.ts": "a database keeps its promises" },
    seeds: { storage: 1 },
  },
  {
    id: "txn.window-keeps-floor",
    breaks: "what is forgotten for want of memory is taken for never written",
    file: "packages/txn/src/isolation/conflict-window.ts",
    find: "this.#forgotten.add(lockKeys, timestamp);",
    replace: "",
    tests: { "packages/txn/test/isolation/conflict-window.test.ts": "a full window" },
    seeds: { transactions: 22 },
    shows: /shows|wrong-value|first-committer|bank|ring|unique/,
  },
  {
    id: "txn.lost-wake-up",
    breaks: "nobody is told that a lock came free",
    file: "packages/txn/src/isolation/lock-table.ts",
    find: "if (next === undefined) {",
    replace: "if (true) {",
    tests: {
      "packages/txn/test/isolation/lock-table.test.ts": "crowds of transactions all come",
    },
    seeds: { transactions: 1 },
    shows: /lost wake-up|deadlock/,
  },
  {
    id: "txn.overtake-set",
    breaks: "a later writer gets a key of a large write",
    file: "packages/txn/src/isolation/lock-table.ts",
    find: "noteWait(set, this.#ask({ ...set.request, key }));",
    replace: "",
    tests: {
      "packages/txn/test/isolation/lock-table.test.ts": "sets and single locks exclude each other",
    },
  },
  {
    id: "txn.ignore-cycles",
    breaks: "deadlocks are not looked for",
    file: "packages/txn/src/isolation/lock-table.ts",
    find: "if (this.#mayBeWaitedFor(wait.owner)) this.#breakCycles(wait);",
    replace: "",
    tests: {
      "packages/txn/test/isolation/lock-table.test.ts": "crowds of transactions all come",
    },
    seeds: { transactions: 1 },
    shows: /deadlock/,
  },
  {
    id: "txn.victim-keeps-locks",
    breaks: "the victim of a deadlock keeps its locks",
    file: "packages/txn/src/isolation/lock-table.ts",
    find: "victim.onVictim(error);",
    replace: `const [wait] = this.#waits.get(victim)!;
      this.#endWait(wait!);
      wait!.reject(error);
      if (wait !== undefined) continue;`,
    tests: {
      "packages/txn/test/isolation/lock-table.test.ts": "crowds of transactions all come",
    },
    seeds: { transactions: 1 },
    shows: /deadlock/,
  },
  {
    id: "txn.oldest-victim",
    breaks: "the oldest of a deadlock is rolled back, and never comes to its end",
    file: "packages/txn/src/isolation/lock-table.ts",
    find: "(b.age > a.age ? b : a)",
    replace: "(b.age < a.age ? b : a)",
    tests: { "packages/txn/test/isolation/lock-table.test.ts": "one victim, the youngest" },
    seeds: { transactions: 1 },
    shows: /deadlock: of a circle/,
  },
  {
    id: "txn.forget-own-writes",
    breaks: "a transaction does not read what it wrote",
    file: "packages/txn/src/transactions/transaction.ts",
    find: "if (own !== undefined) return own.value && { value: own.value.slice(), version: 0 };",
    replace: "",
    tests: { "packages/txn/test/transactions/transaction.test.ts": "it sees its own writes" },
    seeds: { transactions: 1 },
    shows: /internal|wrong-value/,
  },
  {
    id: "txn.savepoint-keeps-writes",
    breaks: "what was written since a savepoint stays",
    file: "packages/txn/src/transactions/transaction.ts",
    find: "this.#writes.rollbackTo(savepoint.mark);",
    replace: "",
    tests: {
      "packages/txn/test/transactions/transaction.test.ts": "a savepoint takes back what came",
    },
    seeds: { transactions: 1 },
    shows: /never-written|wrong-value|nobody uses/,
  },
  {
    id: "txn.prepare-forgets-locks",
    breaks: "what is prepared keeps no locks over a restart",
    file: "packages/txn/src/transactions/prepared-transactions.ts",
    find: 'if (row.state !== "prepared") continue;',
    replace: 'if (row.state !== "nothing") continue;',
    tests: {
      "packages/txn/test/transactions/prepared.slow.test.ts": "what is prepared keeps its locks",
    },
    seeds: { transactions: 1 },
    shows: /nothing is left of it/,
  },
  {
    id: "txn.prepare-forgets-reads",
    breaks: "what a prepared transaction has read may be written",
    file: "packages/txn/src/isolation/read-set.ts",
    find: "if (ranges.length === 0) return { points, covers: undefined };",
    replace: "if (ranges.length >= 0) return { points: [], covers: undefined };",
    tests: {
      "packages/txn/test/transactions/prepared.slow.test.ts":
        "what a prepared transaction has read stays so",
    },
    seeds: { transactions: 1 },
    shows: /wrong-value|shows/,
  },
  {
    id: "txn.presume-rollback",
    breaks: "an id of which nothing is known counts as rolled back",
    file: "packages/txn/src/transactions/prepared-transactions.ts",
    find: 'held === undefined ? "barred" : "rolled-back"',
    replace: '"rolled-back"',
    tests: {
      "packages/txn/test/transactions/prepared.slow.test.ts":
        "a decision is forgotten after a week",
    },
  },
  {
    id: "txn.decide-before-durable",
    breaks: "participants are told of a decision that a crash may take back",
    file: "packages/txn/src/transactions/two-phase-commit.ts",
    find: "      await written;\n",
    replace: "      written.catch(() => undefined);\n",
    tests: {
      "packages/txn/test/transactions/two-phase-commit.slow.test.ts":
        "a crash while one participant hears of the decision later",
    },
    seeds: { transactions: 39 },
    shows: /two-phase/,
  },
  {
    id: "txn.forget-before-told",
    breaks: "a decision is forgotten before every participant has heard of it",
    file: "packages/txn/src/transactions/two-phase-commit.ts",
    find: "const forgotten = told.then(() => this.#forget(globalId, participants, what));",
    replace: "const forgotten = this.#forget(globalId, participants, what);",
    seeds: { transactions: 30 },
    shows: /two-phase/,
  },
  {
    id: "txn.answer-before-told",
    breaks: "a commit is answered before every participant shows it",
    file: "packages/txn/src/transactions/two-phase-commit.ts",
    find: 'await this.#tell(globalId, participants, "commit");',
    replace: 'void this.#tell(globalId, participants, "commit");',
    seeds: { transactions: 1 },
    shows: /before both stores show it/,
  },
  {
    id: "txn.skip-secondary-locks",
    breaks: "two writes both find a key free that only their evaluation named",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "const locking = write.lockSecondary(lockKey);",
    replace: "const locking = undefined;",
    tests: {
      "packages/txn/test/commit/derived-writes.slow.test.ts":
        "of writes that find the same secondary key, one gets it",
    },
    seeds: { documents: 1 },
  },
  {
    id: "txn.propose-on-old-catalog",
    breaks: "a write is proposed though its catalog changed while it waited for its turn",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: " && encoded.catalog?.isCurrent !== false;",
    replace: ";",
    tests: {
      "packages/txn/test/commit/derived-writes.slow.test.ts":
        "a write whose catalog changes while it waits for its turn",
    },
  },
  {
    id: "txn.blind-write-never-locks",
    breaks: "a write reads a key whose blind writes are under way",
    file: "packages/txn/src/transactions/transactions.ts",
    find: "beforeAsking: () => this.#pipeline.lockBlindWrites(),",
    replace: "",
    tests: {
      "packages/txn/test/commit/blind-writes.test.ts":
        "a write that reads a key waits for all its blind writes",
    },
  },
  {
    id: "txn.blind-write-unlocks-early",
    breaks: "the first blind write of a key that ends unlocks it for all",
    file: "packages/txn/src/commit/blind-writes.ts",
    find: "if (--holder.writeCount === 0) locks",
    replace: "locks",
    tests: {
      "packages/txn/test/commit/blind-writes.test.ts":
        "a write that reads a key waits for all its blind writes",
    },
  },
  {
    id: "txn.blind-write-unseen",
    breaks: "a transaction is not validated against blind writes that were under way when it began",
    file: "packages/txn/src/transactions/transactions.ts",
    find: "this.#pipeline.lockBlindWrites();\n    const attempts =",
    replace: "const attempts =",
    tests: {
      "packages/txn/test/commit/blind-writes.test.ts":
        "a transaction that begins while a blind write is under way conflicts with it",
    },
  },
  {
    id: "txn.blind-write-noted-late",
    breaks: "a blind write enters the window behind a later batch",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "this.lockBlindWrites(); // invariant 3: they are in the log already",
    replace: "",
    tests: {
      "packages/txn/test/commit/blind-writes.test.ts":
        "a blind write comes before a later proposal in the window",
    },
  },
  {
    id: "txn.blind-write-of-locked-key",
    breaks: "a blind write ignores the lock of its key",
    file: "packages/txn/src/commit/commit-pipeline.ts",
    find: "if (!locks.isEmpty && !locks.isFree(lockKeyOf(MAIN_TREE, key))) return undefined;",
    replace: "",
    tests: {
      "packages/txn/test/commit/blind-writes.test.ts":
        "a key that somebody holds takes no blind write",
    },
  },
  {
    id: "txn.part-skips-proposed",
    breaks: "a read by key misses a write that is under way",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "if (inBatch ?? entry.timestamp > source.publishedTs) return lockKey;",
    replace: "",
    tests: {
      "tools/simulator/test/cluster-scenario.slow.test.ts": "read fields by projections",
      "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is compared with both",
    },
  },
  {
    id: "txn.part-skips-published",
    breaks: "a read by key misses a published write",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "if (matters(test, key, before, published)) return lockKey;",
    replace: "",
    tests: {
      "tools/simulator/test/cluster-scenario.slow.test.ts": "read fields by projections",
      "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is compared with the newest",
    },
  },
  {
    id: "txn.part-skips-prepared",
    breaks: "a read by key misses a prepared write",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: " || window.isWrittenAfter(lockKey, Infinity)",
    replace: "",
    tests: { "packages/txn/test/isolation/filtered-reads.slow.test.ts": "by a prepared write" },
  },
  {
    id: "txn.part-skips-forgotten",
    breaks: "a read by key misses a write that the window has forgotten",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "window.forgotten.covers(lockKey, this.#snapshot()!.timestamp)",
    replace: "false",
    tests: {
      "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is changed by a batch",
    },
  },
  {
    id: "txn.part-skips-large",
    breaks: "a read by key misses a large batch",
    file: "packages/txn/src/isolation/conflict-window.ts",
    find: "Math.max(sequence, large.sequence)",
    replace: "sequence",
    tests: {
      "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is changed by a batch",
    },
  },
  {
    id: "txn.part-unguarded",
    breaks: "others may write what a prepared transaction has read by key",
    file: "packages/txn/src/isolation/filtered-reads.ts",
    find: "for (const { lockKey } of this.#points) reads.addPoint(lockKey);",
    replace: "",
    tests: { "packages/txn/test/isolation/filtered-reads.slow.test.ts": "is guarded once" },
  },
  {
    id: "txn.part-holds-up-writers",
    breaks: "the writer of a hot row waits for readers of its other parts",
    file: "packages/txn/src/commit/hot-keys.ts",
    find: "if (!isChangedBy(writes, part)) continue;",
    replace: "",
    tests: { "packages/txn/test/commit/hot-keys.test.ts": "neither holds up" },
  },
];
