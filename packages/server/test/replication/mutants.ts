/** Deliberate bugs of replication, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.apply-stale-terms",
    breaks: "what was evaluated in an earlier term takes effect",
    file: "packages/server/src/replication/store-machine.ts",
    find: "if (command.term !== entries.term) {",
    replace: "if (command.term === -1) {",
    tests: {
      "packages/server/test/replication/stale-command.test.ts":
        "a command that was evaluated in an earlier term has no effect on any node",
    },
  },
  {
    id: "server.session-lost-in-image",
    breaks: "a snapshot of the state is sent without its sessions",
    file: "packages/server/src/replication/store-machine.ts",
    find: "joinSnapshot({ sessions: this.sessions.encode(),",
    replace: "joinSnapshot({ sessions: new SessionTable().encode(),",
    tests: {
      "packages/server/test/replication/sessions/sessions.slow.test.ts":
        "sessions travel with the snapshot of the state",
    },
  },
  {
    id: "server.repeat-after-leader-change",
    breaks: "nobody knows which writes earlier leaders have executed",
    file: "packages/server/src/replication/sessions/session-table.ts",
    find: "if (records[at] === sequence) return records[at + 1];",
    replace: "",
    tests: {
      "packages/server/test/replication/sessions/sessions.slow.test.ts":
        "the next leader knows which writes were done",
    },
  },
  {
    id: "server.repeat-in-flight",
    breaks: "a write is evaluated again while a copy of it is under way",
    file: "packages/server/src/replication/sessions/write-claims.ts",
    find: "throw tooManyRecordsError();\n    this.#addClaim(claims, sequence);",
    replace: "throw tooManyRecordsError();",
    tests: {
      "packages/server/test/replication/sessions/sessions.slow.test.ts":
        "a write that is asked for again while it is under way is waited for",
    },
  },
  {
    id: "server.ignore-floor",
    breaks: "a write that was answered and forgotten is executed again",
    file: "packages/server/src/replication/sessions/write-claims.ts",
    find: "if (write.sequence < session.floor) throw belowFloorError(write);",
    replace: "",
    tests: {
      "packages/server/test/replication/sessions/sessions.slow.test.ts":
        "what was answered is not executed when a late copy of it arrives",
    },
  },
  {
    id: "server.token-twice",
    breaks: "a token lets more than one node join",
    file: "packages/server/src/replication/membership/membership.ts",
    find: 'if (token.attempt !== "") {',
    replace: 'if (token.attempt === "never") {',
    tests: {
      "packages/server/test/replication/membership/membership.slow.test.ts":
        "two nodes cannot join with one token",
    },
  },
  {
    id: "server.reuse-node-id",
    breaks: "a new node gets the number of one that is gone",
    file: "packages/server/src/replication/membership/membership.ts",
    find: "const id = list.nextId;",
    replace: "let id = 1;\n    while (list.members.some((each) => each.id === id)) id++;",
    tests: {
      "packages/server/test/replication/membership/membership.slow.test.ts":
        "a new node does not get the number of one that is gone",
    },
  },
  {
    id: "server.promote-early",
    breaks: "a node votes before it has caught up",
    file: "packages/server/src/replication/membership/membership-reconciler.ts",
    find: "changeMembership(operations);",
    replace: "changeMembership(operations, { allowLagging: true });",
    tests: {
      "packages/server/test/replication/membership/membership.slow.test.ts":
        "a node does not vote before it has caught up",
    },
  },
  {
    id: "server.ack-before-quorum",
    breaks: "a write is answered as soon as it is proposed",
    file: "packages/server/src/replication/raft-commit-log.ts",
    find: "if (dependency?.refusal === undefined) listener.onProposed(timestamp);",
    replace: "listener.onCommitted(timestamp) || listener.onPublished(timestamp);",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a leader that is cut off answers nothing",
    },
    seeds: { cluster: 1 },
  },
  {
    id: "server.give-up-proposals",
    breaks: "a write that is not committed for long loses its locks, although its node still leads",
    file: "packages/server/src/nodes/open-parts.ts",
    find: "proposalTimeoutTicks: Infinity,",
    replace: "",
    tests: {
      "packages/server/test/replication/full-disk.slow.test.ts": "the full disks of all followers",
    },
    seeds: { cluster: 178 },
  },
  {
    id: "server.share-open-question",
    breaks: "a follower answers a read by a read index that it asked for before the read came",
    file: "packages/server/src/replication/read-index-pacer.ts",
    find: "return (this.#next ??=",
    replace: "return this.#inFlight ?? (this.#next ??=",
    tests: { "packages/server/test/replication/read-index-pacer.test.ts": "none before its reads" },
  },
  {
    id: "server.read-without-index",
    breaks: "a node answers reads without asking how new its data are",
    file: "packages/server/src/replication/replica-access.ts",
    find: "if (this.#isAlone) return !this.hasUnappliedAcks;",
    replace: "return true;",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a leader that is cut off answers nothing",
    },
    seeds: { cluster: 2 },
  },
  {
    id: "server.keep-what-was-read-too-early",
    breaks: "a leader answers with what it read before it had applied the read index",
    file: "packages/server/src/replication/get-rounds.ts",
    find: "round.aheadIndex >= index ? ahead.length : 0",
    replace: "ahead.length",
    tests: {
      "packages/server/test/replication/get-rounds.test.ts":
        "what was read before the read index was applied",
    },
  },
  {
    id: "server.refuse-without-proof",
    breaks: "a failed condition is reported without proof that the node still leads",
    file: "packages/server/src/replication/replica-access.ts",
    find: "if (isFinalRefusal(error)) await",
    replace: "if (false) await",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a leader that is cut off answers nothing",
    },
  },
  {
    id: "server.answer-without-proof",
    breaks: "a write that changed nothing is answered without proof that the node still leads",
    file: "packages/server/src/replication/replica-access.ts",
    find: "if (isProof(answer)) return answer;",
    replace: "if (true) return answer;",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a leader that is cut off answers nothing",
    },
  },
  {
    id: "server.begin-without-proof",
    breaks: "a transaction begins without proof that the node still leads",
    file: "packages/server/src/replication/replicated-executor.ts",
    find: "await replica.read(undefined, () => {",
    replace: "await Promise.resolve().then(() => {",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a leader that is cut off answers nothing",
    },
  },
  {
    id: "server.ignore-staleness",
    breaks: "a read that bounds the age of its data gets data of any age",
    file: "packages/server/src/replication/replica-access.ts",
    find: "return ageMs <= maxStalenessMs;",
    replace: "return true;",
    tests: {
      "packages/server/test/replication/sessions/sessions.slow.test.ts":
        "a node alone answers reads that allow data of such an age",
    },
  },
  {
    id: "server.keep-old-reader",
    breaks: "reads go on in the store that a snapshot has replaced",
    file: "packages/server/src/replication/replica-access.ts",
    find: "state.onReplaced = () => this.#reopenReader();",
    replace: "",
    tests: {
      "packages/server/test/replication/node-data.slow.test.ts":
        "a node that lacks more than the log still has",
    },
  },
  {
    id: "server.lead-before-own-term",
    breaks: "a new leader evaluates writes before it has applied all earlier ones",
    file: "packages/server/src/replication/leadership.ts",
    find: "await node.readIndex();",
    replace: "",
    tests: {
      "packages/server/test/nodes/replicated-node.slow.test.ts":
        "a new leader evaluates no write before",
    },
    seeds: { cluster: 7 },
  },
  {
    id: "server.lead-without-data",
    breaks: "a node that cannot open its data goes on leading",
    file: "packages/server/src/replication/leadership.ts",
    find: "&& !error.retryable",
    replace: "&& false",
    tests: {
      "packages/server/test/replication/failing-disk.test.ts":
        "a node that cannot open its data for writes",
    },
  },
  {
    id: "server.trust-own-clock",
    breaks: "a new leader's timestamps ignore those of the leader before",
    file: "packages/server/src/replication/raft-commit-log.ts",
    find: "machine.nowTs",
    replace: "0",
    tests: {
      "packages/server/test/replication/expiry.slow.test.ts": "after the leader's clock was ahead",
    },
  },
  {
    id: "server.cut-log-early",
    breaks: "the cluster's log is truncated up to what is applied, durable or not",
    file: "packages/server/src/replication/store-machine.ts",
    find: "const { durableTs } = this.#state.store.replicated;",
    replace: "const durableTs = this.#state.store.publishedTs;",
    tests: {
      "packages/server/test/replication/store-machine.test.ts":
        "only as far as the store is durable",
    },
  },
  {
    id: "server.skip-when-full",
    breaks: "a command that does not fit on a full disk is left out",
    file: "packages/server/src/replication/store-machine.ts",
    find: "if (this.#isPaused) return false;",
    replace: "return true;",
    tests: {
      "packages/server/test/replication/store-machine.test.ts":
        "a command waits while the disk is full",
    },
  },
  {
    id: "server.trust-store",
    breaks: "a store follows a log that lacks its newest batch",
    file: "packages/server/src/replication/store-machine.ts",
    find: "this.#seenTs !== this.#replayedTs",
    replace: "false",
    tests: {
      "packages/server/test/replication/differing-data.test.ts":
        "a node whose decided writes the others lack says so",
    },
  },
  {
    id: "server.remove-before-switch",
    breaks: "the old store is removed before the node's file names the new one",
    file: "packages/server/src/replication/replica-state.ts",
    find: "await file.setState(name);",
    replace:
      "await oldStore.close();\n    await removeStore(environment, oldPath);\n    await file.setState(name);",
    tests: {
      "packages/server/test/replication/store-machine.test.ts": "the old store stays until",
    },
  },
  {
    id: "server.found-alone",
    breaks: "a founder becomes a member without waiting for the others",
    file: "packages/server/src/replication/membership/node-file.ts",
    find: "return this.diskId !== undefined && this.founders === undefined;",
    replace: "return false;",
    tests: {
      "packages/server/test/replication/membership/founding.slow.test.ts":
        "a node that lost its disk does not vote as what it was",
    },
  },
  {
    id: "server.trust-addresses",
    breaks: "a node looks for the others only at their old addresses",
    file: "packages/server/src/replication/membership/peer-finder.ts",
    find: "this.#deps = deps;\n    this.#schedule();",
    replace: "this.#deps = deps;",
    tests: {
      "packages/server/test/replication/membership/moved-members.slow.test.ts":
        "nodes that all come back at new addresses find each other",
    },
  },
  {
    id: "server.trust-disk-space",
    breaks: "a write enters the log although the disk has no space for it",
    file: "packages/server/src/replication/disk-space.ts",
    find: "missing + margin <= this.#freeBytes",
    replace: "true",
    tests: {
      "packages/server/test/replication/full-disk.slow.test.ts":
        "a server whose disk is full refuses writes at once",
    },
  },
  {
    id: "server.admit-any-backlog",
    breaks: "writes enter the log however far the store is behind",
    file: "packages/server/src/replication/admission-queue.ts",
    find: "if (pendingBytes === 0) return false;",
    replace: "if (pendingBytes >= 0) return false;",
    tests: {
      "packages/client/test/backlog.slow.test.ts": "a leader that falls behind stores some",
    },
  },
  {
    id: "server.admit-late-write",
    breaks: "a write enters the log just before its deadline",
    file: "packages/server/src/replication/admission-queue.ts",
    find: "return nowMs + ESTIMATE_FACTOR * neededMs > deadlineMs;",
    replace: "return false;",
    tests: {
      "packages/client/test/backlog.slow.test.ts": "a leader that falls behind stores some",
    },
  },
  {
    id: "server.hand-over-to-full-disk",
    breaks: "a full leader hands over although no majority has space",
    file: "packages/server/src/replication/voter-space.ts",
    find: "voter.ackedRound > 0 && hasSpace(voter, bytes)",
    replace: "true",
    tests: {
      "packages/server/test/replication/full-disk.slow.test.ts":
        "a full leader stays if the only other node with space is no majority",
    },
  },
  {
    id: "server.drop-first-entry",
    breaks: "a full follower drops the first entry of a term",
    file: "packages/server/src/replication/disk-space.ts",
    find: "if (this.#fitsReserve(bytes, entries)) return true;",
    replace: "",
    tests: {
      "packages/server/test/replication/full-disk.slow.test.ts":
        "a cluster that restarts on full disks",
    },
  },
  {
    id: "server.lead-without-majority-space",
    breaks: "a leader that cannot commit its first entry stays",
    file: "packages/raft/src/core/election.ts",
    find: "if (isHeard && yieldToFullDisks(state)) return;",
    replace: "",
    tests: {
      "packages/server/test/replication/full-disk.slow.test.ts":
        "a new leader with an entry that no majority can store",
    },
  },
  {
    id: "server.read-before-answered-put",
    breaks: "a server alone reads past a put that it has answered",
    file: "packages/server/src/replication/replica-access.ts",
    find: "return !this.hasUnappliedAcks;",
    replace: "return true;",
    tests: {
      "packages/server/test/replication/short-puts.test.ts":
        "a put is answered before it is applied, and every read",
    },
  },
  {
    id: "server.version-without-answered-put",
    breaks: "a client may read older data than its own put",
    file: "packages/server/src/replication/replicated-database.ts",
    find: "this.#replica.reportedVersion",
    replace: "this.#replica.version",
    tests: {
      "packages/server/test/replication/short-puts.test.ts":
        "a put is answered before it is applied, and every read",
    },
  },
  {
    id: "server.begin-before-answered-put",
    breaks: "a transaction reads past a put that was answered while it began",
    file: "packages/server/src/replication/replicated-executor.ts",
    find: "if (replica.hasUnappliedAcks) await replica.confirm();",
    replace: "",
    tests: {
      "packages/server/test/replication/short-puts.test.ts":
        "a transaction sees a put that was answered while it waited to begin",
    },
  },
  {
    id: "server.drop-before-answered-put",
    breaks: "a key survives the drop of its database",
    file: "packages/protocol/src/requests/catalog-requests.ts",
    find: "seesAllKeys: true,",
    replace: "",
    tests: {
      "packages/server/test/replication/short-puts.test.ts":
        "dropping a database removes a key whose put is answered",
    },
  },
  {
    id: "server.answer-beside-transaction",
    breaks: "a put is answered that an open transaction cannot read yet",
    file: "packages/txn/src/commit/blind-writes.ts",
    find: "if (!this.#pipeline.mayAnswerEarly) return false;",
    replace: "",
    tests: {
      "packages/server/test/replication/short-puts.test.ts":
        "no put is answered before it is applied while a transaction is open",
    },
  },
  {
    id: "server.order-end-unnoted",
    breaks: "a write by a filter that matched nothing is made behind a later write",
    file: "packages/server/src/replication/replica-access.ts",
    find: "if (write !== undefined) log.noEffectWrites.end(write);",
    replace: "",
    tests: {
      "packages/client/test/overtaken-writes.slow.test.ts":
        "an update whose filter matches nothing",
    },
  },
  {
    id: "server.order-timeout-is-final",
    breaks: "the timeout of a first copy cancels a retry that no write of its key has overtaken",
    file: "packages/server/src/replication/sessions/no-effect-writes.ts",
    find: "if (tracked === undefined || tracked.isRefused) this.end(write);",
    replace: "this.end(write);",
    tests: {
      "packages/client/test/overtaken-writes.slow.test.ts":
        "is executed after a later write of another key",
    },
  },
  {
    id: "server.order-retry-timeout-is-final",
    breaks: "a backlog cancels a retry, whose next copy fails although nothing has overtaken it",
    file: "packages/server/src/replication/sessions/execute-retry.ts",
    find: 'if (!isKvsError(error, "DEADLINE_EXCEEDED")) return;',
    replace: "return;",
    tests: {
      "packages/client/test/backlog.slow.test.ts": "a retry that a slow leader refuses is",
    },
  },
  {
    id: "server.order-pass-unnoted",
    breaks: "a write that timed out on a lock is made behind a later write of its key",
    file: "packages/server/src/replication/raft-commit-log.ts",
    find: "this.noEffectWrites.passOver(write, lockKeys, isRefused);",
    replace: "",
    tests: {
      "packages/client/test/overtaken-writes.slow.test.ts": "comes before a later put of its key",
    },
  },
  {
    id: "server.order-closes-other-tries",
    breaks: "a write that looks for another document is closed by a later write of the first one",
    file: "packages/txn/src/commit/autocommit-write.ts",
    find: " || this.requester?.triesOtherKeys === true",
    replace: "",
    tests: { "packages/client/test/overtaken-writes.slow.test.ts": "compete for jobs" },
  },
  {
    id: "server.order-victim-unnoted",
    breaks: "the victim of a deadlock is made behind a later write of its key",
    file: "packages/txn/src/commit/autocommit-write.ts",
    find: "this.passOver(error);",
    replace: "",
    tests: { "packages/client/test/overtaken-writes.slow.test.ts": "the victim of a deadlock" },
  },
];
