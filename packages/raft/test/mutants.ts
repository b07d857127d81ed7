/** Deliberate bugs of Raft, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "raft.vote-before-persist",
    breaks: "a vote is answered before it is durable",
    file: "packages/raft/src/core/election.ts",
    find: "sendAfterPersist(state, response);",
    replace: "sendNow(state, response);",
    tests: { "packages/raft/test/rules.test.ts": "a vote is durable before it is answered" },
  },
  {
    id: "raft.ack-before-persist",
    breaks: "a follower acknowledges entries before they are durable",
    file: "packages/raft/src/core/ready.ts",
    find: "const queue = state.nextReady.afterPersist;",
    replace: "return sendNow(state, response);\n  const queue = state.nextReady.afterPersist;",
    tests: { "packages/raft/test/rules.test.ts": "entries are acknowledged once they are durable" },
    seeds: { raft: 1 },
  },
  {
    id: "raft.leader-counts-unsynced",
    breaks: "the leader counts entries that it has not made durable",
    file: "packages/raft/src/core/append.ts",
    find: "leading.own.nextIndex = state.log.lastIndex + 1;",
    replace: "leading.own.acknowledge(state.log.lastIndex);",
    tests: { "packages/raft/test/rules.test.ts": "the leader counts itself after its own disk" },
  },
  {
    id: "raft.truncate-on-match",
    breaks: "every append cuts the log behind its previous entry, even if all matches",
    file: "packages/raft/src/core/append.ts",
    find: "for (const batch of request.entries) appendDifference(state, batch);",
    replace:
      "const { prevIndex } = request;\n  if (prevIndex >= state.commitIndex && prevIndex < state.log.lastIndex) {\n    truncateLog(state, prevIndex + 1);\n  }\n  for (const batch of request.entries) appendDifference(state, batch);",
    tests: { "packages/raft/test/rules.test.ts": "a late append erases nothing that matches" },
    seeds: { raft: 2 },
  },
  {
    id: "raft.fetch-cuts-in-same-term",
    breaks:
      "a witness's entries replace acknowledged ones, and the leader of the term commits them",
    file: "packages/raft/src/core/repair.ts",
    find: "mayCutAcknowledged ? state.term + 1 : state.term",
    replace: "state.term",
    tests: { "packages/raft/test/raft-core.test.ts": "commits no witness's entry" },
    seeds: { raft: 10 },
    shows: /state machine safety/u,
  },
  {
    id: "raft.commit-older-term",
    breaks: "entries of earlier terms are committed by counting (figure 8)",
    file: "packages/raft/src/core/append.ts",
    find: "if (state.log.termAt(index) !== state.term) return;",
    replace: "",
    tests: {
      "packages/raft/test/rules.test.ts":
        "an entry of an earlier term is not committed by counting (figure 8)",
    },
  },
  {
    id: "raft.commit-beyond-match",
    breaks: "a follower commits up to its last entry, not up to the last that matched",
    file: "packages/raft/src/core/append.ts",
    find: "Math.min(request.commitIndex, lastMatched)",
    replace: "Math.min(request.commitIndex, state.log.lastIndex)",
    tests: {
      "packages/raft/test/rules.test.ts": "a follower commits no further than what it compared",
    },
  },
  {
    id: "raft.match-regress",
    breaks: "a late acknowledgement lowers the match index",
    file: "packages/raft/src/core/append.ts",
    find: "const isNews = progress.acknowledge(matchIndex);",
    replace:
      "progress.matchIndex = Math.min(matchIndex, progress.matchIndex);\n  const isNews = progress.acknowledge(matchIndex);",
    tests: { "packages/raft/test/rules.test.ts": "a late acknowledgement takes nothing back" },
  },
  {
    id: "raft.term-goes-down",
    breaks: "a message of an earlier term pulls the term down",
    file: "packages/raft/src/core/step.ts",
    find: "if (message.term === state.term) return true;",
    replace:
      'if (message.type === "append-request" && state.role !== "leader") {\n    if (message.term < state.term) state.leader = message.from;\n    state.term = message.term;\n  }\n  if (message.term === state.term) return true;',
    tests: { "packages/raft/test/rules.test.ts": "a leader of an earlier term is not followed" },
    seeds: { raft: 15 },
  },
  {
    id: "raft.vote-twice",
    breaks: "the vote is forgotten within its term",
    file: "packages/raft/src/core/election.ts",
    find: "return state.votedFor === NOBODY && state.leader === NOBODY;",
    replace: 'state.votedFor = NOBODY;\n  return state.role !== "leader";',
    tests: { "packages/raft/test/rules.test.ts": "a node votes once in a term" },
    seeds: { raft: 7 },
  },
  {
    id: "raft.prevote-counts-as-vote",
    breaks: "agreement to a pre-vote counts as a vote",
    file: "packages/raft/src/core/election.ts",
    find: "return !response.isPreVote && response.term === state.term;",
    replace: "return true;",
    tests: { "packages/raft/test/rules.test.ts": "the promise of a vote is no vote" },
  },
  {
    id: "raft.duplicate-vote-counts",
    breaks: "a repeated vote counts twice",
    file: "packages/raft/src/core/election.ts",
    find: "if (!election.votes.has(from)) election.votes.set(from, granted);",
    replace:
      "const { incoming } = state.membership.current;\n  const other = incoming.find((id) => !election.votes.has(id)) ?? from;\n  election.votes.set(election.votes.has(from) ? other : from, granted);",
    tests: { "packages/raft/test/rules.test.ts": "a repeated vote is one vote" },
    seeds: { raft: 104 },
  },
  {
    id: "raft.log-compared-by-index",
    breaks: "logs are compared by length alone",
    file: "packages/raft/src/core/election.ts",
    find: "if (request.lastTerm !== lastTerm) return request.lastTerm > lastTerm;",
    replace: "",
    tests: { "packages/raft/test/rules.test.ts": "the later last term wins, not the longer log" },
  },
  {
    id: "raft.read-before-own-term",
    breaks: "a new leader serves reads before it committed an entry of its term",
    file: "packages/raft/src/core/reads.ts",
    find: "if (!hasCommittedOwnTerm(state)) return;",
    replace: "",
    tests: {
      "packages/raft/test/rules.test.ts":
        "a new leader reads after it committed an entry of its term",
    },
    seeds: { raft: 26 },
  },
  {
    id: "raft.read-confirmed-by-earlier-heartbeat",
    breaks: "a read is confirmed by heartbeats that were sent before it",
    file: "packages/raft/src/core/reads.ts",
    find: "const round = leading.round + 1;",
    replace: "const round = Math.max(1, leading.round);",
    tests: {
      "packages/raft/test/rules.test.ts":
        "a read is confirmed by heartbeats that were sent after it",
    },
  },
  {
    id: "raft.read-context-reused",
    breaks: "a follower takes an answer to an earlier attempt for its present one",
    file: "packages/raft/src/core/reads.ts",
    find: "context === response.context",
    replace: "context >= response.context",
    tests: {
      "packages/raft/test/rules.test.ts": "an answer to an earlier attempt confirms no later one",
    },
  },
  {
    id: "raft.lease-unpromised",
    breaks: "a lease rests on followers that promised nothing",
    file: "packages/raft/src/core/heartbeat.ts",
    find: "if (response.patienceTicks >= state.settings.electionTicksMin) {",
    replace: "if (response.patienceTicks >= 0) {",
    tests: {
      "packages/raft/test/lease.test.ts": "a lease rests on followers that have promised to wait",
    },
  },
  {
    id: "raft.promise-counts-missed-ticks",
    breaks: "time that passed before a promise was made counts towards it",
    file: "packages/raft/src/core/raft-state.ts",
    find: "    this.voteBarrierTick = Infinity;",
    replace: "    this.voteBarrierTick = this.ticks + this.settings.electionTicksMin;",
    tests: {
      "packages/raft/test/lease.test.ts":
        "a promise lasts for its whole time from when it was made",
    },
  },
  {
    id: "raft.lease-survives-stall",
    breaks: "a lease is still trusted after a stall",
    file: "packages/raft/src/core/step.ts",
    find: "  revokeLease(state);",
    replace: "",
    tests: { "packages/raft/test/lease.test.ts": "no lease counts across a stall" },
  },
  {
    id: "raft.stall-restarts-wait",
    breaks: "each time a node stood still it waits for its leader anew",
    file: "packages/raft/src/core/election.ts",
    find: "if (!state.hasWaitBegun) state.electionElapsed += count;",
    replace: "restartElectionTimer(state);",
    tests: {
      "packages/raft/test/rules.test.ts":
        "a node that stands still again and again campaigns in the end",
    },
  },
  {
    id: "raft.gives-no-way",
    breaks: "nodes that time out together campaign against each other",
    file: "packages/raft/src/core/election.ts",
    find: "if (granted) giveWay(state, request);",
    replace: "if (granted) return;",
    tests: {
      "packages/raft/test/rules.test.ts":
        "of two that campaign in the same moment one is elected at once",
    },
  },
  {
    id: "raft.configuration-survives-truncation",
    breaks: "the configuration stays although its entry was cut off",
    file: "packages/raft/src/core/configuration.ts",
    find: 'if (state.membership.truncate(index)) trace(state, "ChangeConf");',
    replace: "",
    tests: { "packages/raft/test/rules.test.ts": "a configuration goes with its entry" },
  },
  {
    id: "raft.change-before-own-term",
    breaks: "members change before an entry of the leader's term is committed",
    file: "packages/raft/src/core/membership.ts",
    find: '  if (currentIndex > state.commitIndex) {\n    return "the previous membership change is not committed yet";\n  }\n  if (!hasCommittedOwnTerm(state)) {\n    return "the new leader has not yet committed an entry in its term";\n  }\n',
    replace: "",
    tests: {
      "packages/raft/test/rules.test.ts":
        "a new leader changes members after it committed an entry of its term",
    },
    seeds: { raft: 2 },
  },
  {
    id: "raft.single-half-quorum",
    breaks: "while joint, only the new voters decide",
    file: "packages/raft/src/core/leadership.ts",
    find: "outgoing.map(find));",
    replace: "[]);",
    tests: { "packages/raft/test/rules.test.ts": "while joint, both halves decide" },
  },
  {
    id: "raft.learner-counts",
    breaks: "learners count as voters",
    file: "packages/raft/src/core/leadership.ts",
    find: "new VoterSet(incoming.map(find)",
    replace: "new VoterSet([...incoming, ...configuration.learners].map(find)",
    tests: { "packages/raft/test/rules.test.ts": "a learner's acknowledgement commits nothing" },
    seeds: { raft: 12 },
  },
  {
    id: "raft.removed-leader-stays",
    breaks: "a leader that is no member any more keeps leading",
    file: "packages/raft/src/core/membership.ts",
    find: "if (isVoter(membership.current, state.self)) return;",
    replace: "return;",
    tests: { "packages/raft/test/rules.test.ts": "a leader that is removed leaves office" },
  },
  {
    id: "raft.no-stickiness",
    breaks: "votes are given although a leader is alive",
    file: "packages/raft/src/core/election.ts",
    find: "return state.hearsLeader && !request.isTransfer;",
    replace: "return false;",
    tests: {
      "packages/raft/test/rules.test.ts":
        "a node that was removed does not disturb a leader that is heard",
    },
  },
  {
    id: "raft.wakes-alone",
    breaks: "a quiet follower that somebody woke does not tell its leader, and deposes it",
    file: "packages/raft/src/core/hibernate.ts",
    find: "if (by !== state.leader) tellLeader(state);",
    replace: "",
    tests: {
      "packages/raft/test/rules.test.ts":
        "quiet followers that are woken do not depose a leader that sleeps",
      "tools/simulator/test/raft-quiet.slow.test.ts": "followers of a hibernating leader",
    },
  },
  {
    id: "raft.no-check-quorum",
    breaks: "a leader that hears nobody stays",
    file: "packages/raft/src/core/election.ts",
    find: "if (isHeard || !state.settings.checkQuorum) return;",
    replace: "return;",
    tests: { "packages/raft/test/rules.test.ts": "a leader that hears no quorum steps down" },
  },
  {
    id: "raft.transfer-to-stale",
    breaks: "leadership passes to a node that lacks entries",
    file: "packages/raft/src/core/election.ts",
    find: "if (peers.get(transfer.to)?.matchIndex !== state.log.lastIndex) return;",
    replace: "",
    tests: {
      "packages/raft/test/rules.test.ts": "leadership passes to a node that has all entries",
    },
  },
  {
    id: "raft.install-older-snapshot",
    breaks: "a snapshot older than the log replaces it",
    file: "packages/raft/src/core/snapshot.ts",
    find: "if (index > state.commitIndex) return true;",
    replace: "return true;",
    tests: { "packages/raft/test/rules.test.ts": "a snapshot older than the log changes nothing" },
  },
  {
    id: "raft.apply-unsynced",
    breaks: "entries are applied before they are durable here",
    file: "packages/raft/src/core/raft-core.ts",
    find: "const limit = Math.min(commitIndex, log.persistedIndex);",
    replace: "const limit = commitIndex;",
    tests: { "packages/raft/test/rules.test.ts": "what is applied is durable here" },
  },
  {
    id: "raft.leads-with-hung-disk",
    breaks: "a leader whose disk hangs keeps leading",
    file: "packages/raft/src/core/step.ts",
    find: "if (tickSlowDisk(state)) {",
    replace: "if (state.ticks < 0) {",
    tests: { "packages/raft/test/rules.test.ts": "a leader whose disk hangs makes way" },
  },
  {
    id: "raft.damaged-votes",
    breaks: "a node that lost payloads votes and campaigns",
    file: "packages/raft/src/core/election.ts",
    find: "return state.log.damaged.length === 0;",
    replace: "return true;",
    tests: {
      "packages/raft/test/rules.test.ts": "a node that lost entries neither votes nor campaigns",
    },
  },
  {
    id: "raft.driver.send-before-persist",
    breaks: "what waits for the disk is sent before it is durable",
    file: "packages/raft/src/driver/raft-node.ts",
    find: "for (const message of ready.messages) this.host.send(message); // duty 1",
    replace:
      "for (const message of ready.messages) this.host.send(message);\n    for (const message of ready.afterPersist) this.host.send(message);",
    seeds: { raft: 1 },
  },
  {
    id: "raft.driver.report-before-sync",
    breaks: "the core is told of writes that no sync has made durable",
    file: "packages/raft/src/driver/log-flusher.ts",
    find: "await this.#store(readys);",
    replace: "await Promise.resolve();",
    tests: {
      "packages/raft/test/raft-node.slow.test.ts": "power cuts of all hosts at once lose nothing",
    },
    seeds: { raft: 1 },
  },
  {
    id: "raft.driver.apply-twice",
    breaks: "a slice of entries is given to the state machine twice",
    file: "packages/raft/src/driver/applier.ts",
    find: "const results = await this.#machine.apply(slice, point);",
    replace:
      'const results = await this.#machine.apply(slice, point);\n      if (slice.kind === "command") await this.#machine.apply(slice, point);',
    tests: {
      "packages/raft/test/raft-node.slow.test.ts":
        "clusters of drivers keep all promises under crashes",
    },
    seeds: { raft: 1 },
  },
  {
    id: "raft.driver.members-of-start",
    breaks: "a state machine is told the members of the process's start, not those of the entry",
    file: "packages/raft/src/driver/applier.ts",
    find: 'if (slice.kind === "configuration") {',
    replace: 'if (slice.kind === "none") {',
    tests: {
      "packages/raft/test/point-of-entry.test.ts":
        "what a state machine knows of members is that of its entry",
    },
  },
  {
    id: "raft.driver.ignore-term",
    breaks: "a proposal whose place another entry took counts as committed",
    file: "packages/raft/src/driver/waiters.ts",
    find: "if (next.term < batch.term) {",
    replace: "if (next.term < 0) {",
    tests: {
      "packages/raft/test/waiters.slow.test.ts": "of a batch whose end another leader replaced",
    },
  },
  {
    id: "raft.driver.keeps-callers",
    breaks: "a leader that is cut off lets its callers wait for as long as a proposal may take",
    file: "packages/raft/src/driver/waiters.ts",
    find: "if (this.#ledTerm !== 0 && this.#ledTerm !== ledTerm) this.#onLeadershipLost(tick);",
    replace: "",
    tests: {
      "packages/raft/test/raft-node.slow.test.ts": "who waits for a change of members is told, too",
    },
  },
  {
    id: "raft.driver.read-before-apply",
    breaks: "a confirmed read is answered before the state has applied its index",
    file: "packages/raft/src/driver/waiters.ts",
    find: "this.#reads.confirm(reads, this.#core.appliedIndex);",
    replace: "this.#reads.confirm(reads, Number.MAX_SAFE_INTEGER);",
    seeds: { raft: 1 },
  },
  {
    id: "raft.driver.lease-unchecked",
    breaks: "a lease is not looked at again after the read",
    file: "packages/raft/src/driver/read-by-lease.ts",
    find: "if (isHeld) return result;",
    replace: "return result;",
    tests: {
      "packages/raft/test/read-by-lease.test.ts": "a read that outlived its lease is not answered",
    },
  },
  {
    id: "raft.driver.lease-sleeps",
    breaks: "a lease outlives the sleep of its machine",
    file: "packages/raft/src/driver/read-by-lease.ts",
    find: "if (partedMs > SLEEP_MIN_MS) this.#sleptMs += partedMs + HIDDEN_SLEEP_MS;",
    replace: "",
    tests: {
      "packages/raft/test/read-by-lease.test.ts": "a lease ends while its machine sleeps",
      "tools/simulator/test/raft-leases.slow.test.ts": "no lease outlives its leadership",
    },
  },
  {
    id: "raft.driver.trust-image",
    breaks: "a snapshot is installed without looking at its checksum",
    file: "packages/raft/src/driver/snapshots.ts",
    find: "if (!isWhole) {",
    replace: "if (draft === undefined) {",
    tests: {
      "packages/raft/test/damage.test.ts":
        "a snapshot that was damaged on its way is not installed",
    },
  },
  {
    id: "raft.driver.compact-before-save",
    breaks: "the log is cut before the snapshot that replaces it is durable",
    file: "packages/raft/src/driver/log-compaction.ts",
    find: "if (this.#isInMemory) await this.#owner.makeSnapshot();",
    replace:
      "if (this.#isInMemory) {\n      this.#owner.core.compact(this.#keptFrom);\n      this.#owner.wake();\n      await this.#owner.makeSnapshot();\n    }",
    seeds: { raft: 3 },
  },
  {
    id: "raft.driver.trust-page-cache",
    breaks: "a snapshot that the last process may have left in memory only counts as durable",
    file: "packages/raft/src/driver/disk-snapshot-store.ts",
    find: "const found = await openSnapshot(this.#environment, this.#path);",
    replace:
      "const found = await openSnapshot(this.#environment, this.#path);\n    if (found !== undefined) return found;",
    tests: { "packages/raft/test/snapshot-store.test.ts": "that was loaded survives a power cut" },
  },
  {
    id: "raft.driver.tick-before-input",
    breaks: "timers act before the sockets are read",
    file: "packages/raft/src/driver/multi-raft.ts",
    find: "clock.defer(() => this.#tick());",
    replace:
      "const count = Math.floor((clock.monotonicMs() - this.#tickedMs) / this.#tickMs);\n      for (const node of this.#ticking) node.tick(clock.monotonicMs(), count);\n      this.#tickedMs += count * this.#tickMs;\n      clock.defer(() => this.#tick());",
    tests: {
      "packages/raft/test/raft-node.test.ts":
        "a follower that stood still does not depose a healthy leader",
    },
  },
  {
    id: "raft.driver.unbounded-memory",
    breaks: "nothing bounds what the entries of all groups take of memory",
    file: "packages/raft/src/driver/multi-raft.ts",
    find: "new EntryMemory(options.memoryMaxBytes ?? MEMORY_MAX_BYTES)",
    replace: "new EntryMemory(Infinity)",
    tests: {
      "packages/raft/test/overload.slow.test.ts":
        "refuses proposals, and holds no more than it may",
    },
  },
  {
    id: "raft.driver.let-bugs-out",
    breaks: "A broken invariant of one replica ends the process, and all others with it",
    file: "packages/raft/src/driver/multi-raft.ts",
    find: "node.broke(error);",
    replace: "throw error;",
    tests: {
      "packages/raft/test/multi-raft.slow.test.ts":
        "a broken invariant of one group stops that replica by name",
    },
  },
  {
    id: "raft.driver.believe-frames",
    breaks: "frames are believed whatever their checksum says",
    file: "packages/raft/src/codec/frame-codec.ts",
    find: "if (expected !== found) throw frameDamaged(expected, found);",
    replace: "",
    tests: { "packages/raft/test/damage.test.ts": "foreign frames are dropped and counted" },
  },
  {
    id: "raft.log.prune-before-sync",
    breaks: "what a prune needs is taken from what is not durable yet",
    file: "packages/raft/src/wal/wal-log-store.ts",
    find: "    await this.#wal.sync();\n    for (const [retention",
    replace: "    for (const [retention",
    tests: { "packages/raft/test/wal-crash.slow.test.ts": "after a crash at any disk call" },
  },
  {
    id: "raft.log.prune-forgets-vote",
    breaks: "a group's vote is not written again when the records before go",
    file: "packages/raft/src/wal/wal-log-store.ts",
    find: "this.#writer.hardState(group, index, hardState);",
    replace: "index.setHardState(hardState, Infinity);",
    tests: { "packages/raft/test/wal-crash.slow.test.ts": "after a crash at any disk call" },
  },
  {
    id: "raft.log.damage-ends-log",
    breaks: "entries whose payloads are damaged are taken for the end of the log",
    file: "packages/raft/src/wal/recovery.ts",
    find: "      recovery.loseAwaited();\n",
    replace: "      break;\n",
    tests: {
      "packages/raft/test/wal-log-store.slow.test.ts":
        "a damaged payload in the middle is known to have existed",
    },
  },
  {
    id: "raft.log.skip-cut",
    breaks: "a cut is not written, so that what was cut comes back",
    file: "packages/raft/src/wal/record-writer.ts",
    find: "this.#append(RECORD_KINDS.cut);",
    replace: "",
    tests: { "packages/raft/test/wal-crash.slow.test.ts": "after a crash at any disk call" },
    seeds: { raft: 57 },
  },
  {
    id: "raft.log.ack-before-sync",
    breaks: "a sync answers before the log is durable",
    file: "packages/raft/src/wal/wal-log-store.ts",
    find: "const synced = this.#wal.sync();",
    replace: "return;\n    const synced = this.#wal.sync();",
    tests: { "packages/raft/test/wal-crash.slow.test.ts": "after a crash at any disk call" },
    seeds: { raft: 1 },
  },
  {
    id: "raft.log.forget-moved",
    breaks: "entries that were written again count only where the first ones still are",
    file: "packages/raft/src/wal/recovery.ts",
    find: "else index.replace(placement);",
    replace:
      "else if ((index.find(firstIndex)?.firstIndex ?? Infinity) <= firstIndex) {\n      index.replace(placement);\n    }",
    tests: {
      "packages/raft/test/wal-crash.slow.test.ts": "while entries of an idle group are moved",
    },
  },
  {
    id: "raft.log.keep-torn-entries",
    breaks: "an identity without its payloads counts as an entry",
    file: "packages/raft/src/wal/recovery.ts",
    find: "  return recovery.groups;",
    replace:
      "  if (recovery.awaited !== undefined) recovery.loseAwaited();\n  return recovery.groups;",
    tests: { "packages/raft/test/wal-crash.slow.test.ts": "after a crash at any disk call" },
  },
  {
    id: "raft.told-commit-of-other-term",
    breaks: "a command counts as committed because another entry at its index is",
    file: "packages/raft/src/driver/waiters.ts",
    find: "if (next.term !== term || next.lastIndex > index) break;",
    replace: "if (next.lastIndex > index) break;",
    tests: {
      "packages/raft/test/waiters.slow.test.ts": "submitters hear of their commit once",
    },
  },
  {
    id: "raft.lag-beside-read",
    breaks: "a follower lets a read wait for its next tick",
    file: "packages/raft/src/driver/raft-node.ts",
    find: "this.#waiters?.isEmpty === false || core.isHibernating",
    replace: "core.isHibernating",
    tests: {
      "packages/raft/test/follower-lag.test.ts": "a read on a follower waits for no tick",
    },
  },
  {
    id: "raft.commit-news-held-for-good",
    breaks: "news of a commit that was held back waits for a heartbeat",
    file: "packages/raft/src/core/append.ts",
    find: "leading.heldNewsTick === state.ticks && !isAwaited",
    replace: "!isAwaited",
    tests: {
      "packages/raft/test/follower-lag.test.ts":
        "a follower lags under load, and has applied everything two ticks later",
    },
  },
  {
    id: "raft.snapshot-window-ignores-delay",
    breaks: "the chunks of a snapshot queue for seconds on a slow link, in front of heartbeats",
    file: "packages/raft/src/core/snapshot-window.ts",
    find: "Math.min(chunks, 2 * inflightChunks, limit)",
    replace: "Math.min(2 * inflightChunks, limit)",
    tests: { "packages/raft/test/snapshot-window.slow.test.ts": "a snapshot fills a link of" },
  },
  {
    id: "raft.snapshot-never-resent",
    breaks: "the leader does not go back to the offset of a peer that has lost chunks",
    file: "packages/raft/src/core/snapshot.ts",
    find: "} else window.restartAt(response.offset);",
    replace: "}",
    tests: { "packages/raft/test/snapshot-window.slow.test.ts": "a snapshot arrives whole" },
  },
];
