/** Deliberate bugs of the client, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "client.commit-without-count",
    breaks: "a commit does not say how many writes of atCommit must have succeeded",
    file: "packages/client/src/remote-transaction.ts",
    find: "[this.#number, afterWrites]",
    replace: "[this.#number]",
    tests: { "packages/client/test/round-trips.slow.test.ts": "stops the commit behind it" },
    seeds: { cluster: 2 },
  },
  {
    id: "client.commit-again-after-lost-begin",
    breaks:
      "a transaction is sent again although the commit behind its unanswered begin has happened",
    file: "packages/client/src/unconfirmed-begin.ts",
    find: "() => true,",
    replace: "() => false,",
    tests: { "packages/client/test/round-trips.slow.test.ts": "outlives a begin" },
    seeds: { cluster: 6 },
  },
  {
    id: "client.retry-unknown-writes",
    breaks: "a write that may have happened is sent again without a number",
    file: "packages/client/src/dispatcher.ts",
    find: 'if (decideAfterLoss(request) === "again") {',
    replace: "if (!request.kind.isBound) {",
    tests: {
      "packages/client/test/faults.slow.test.ts": "connections that break: each write happens once",
    },
  },
  {
    id: "client.deny-unknown",
    breaks: "a write whose answer was lost is said not to have happened",
    file: "packages/client/src/request-error.ts",
    find: '{ outcome: "unknown", cause, details }',
    replace: '{ outcome: "none", retryable: true, cause, details }',
    tests: {
      "packages/client/test/faults.slow.test.ts": "connections that break: each write happens once",
      "packages/client/test/transaction-faults.slow.test.ts":
        "serializable over connections and servers that break",
    },
    seeds: { cluster: 1 },
  },
  {
    id: "client.lost-correlation",
    breaks: "an answer is given to any request of its connection",
    file: "packages/client/src/dispatcher.ts",
    find: "const request = this.#pending.get(id);",
    replace: "const request = [...this.#pending.all()].find((each) => each.channel === channel);",
    tests: {
      "packages/client/test/faults.slow.test.ts": "any mixture of faults",
    },
    seeds: { cluster: 1 },
  },
  {
    id: "client.redirect-after-effect",
    breaks: "a write that may have happened is sent to the next leader",
    file: "packages/client/src/dispatcher.ts",
    find: 'if (decideAfterError(request, error) === "fail") {',
    replace: 'if (!isNotLeader && decideAfterError(request, error) === "fail") {',
    tests: { "packages/client/test/cluster-faults.slow.test.ts": "is not sent to the next leader" },
  },
  {
    id: "client.redirect-without-session",
    breaks: "a write that may have happened is sent again in another session",
    file: "packages/client/src/dispatcher.ts",
    find: "request.isInDoubt = request.isNumbered;\n        retries.push(request);",
    replace: "this.session.markExpired(this.session.id);\n        retries.push(request);",
    tests: { "packages/client/test/exactly-once.slow.test.ts": "connections that break" },
  },
  {
    id: "client.send-overdue",
    breaks: "a request that was given up is sent with the rest of its frame",
    file: "packages/client/src/request-frames.ts",
    find: "if (isFresh && frame.requests.every((request) => !request.isSettled)) return frame;",
    replace: "if (isOfSession) return frame;",
    tests: {
      "packages/client/test/request-frames.test.ts": "whose deadline has passed is taken out",
    },
    seeds: { cluster: 30 },
  },
  {
    id: "client.ignore-leader",
    breaks: "a node that is named as the leader is not asked",
    file: "packages/client/src/connection-pool.ts",
    find: "if (leader === undefined || isSame(leader, address)) return false;",
    replace: "if (leader !== address) return false;",
    tests: { "packages/client/test/cluster.slow.test.ts": "a follower tells who leads" },
  },
  {
    id: "client.seek-without-pause",
    breaks: "nodes that name each other are asked without end",
    file: "packages/client/src/connection-pool.ts",
    find: "return isAlone ? backoffMs(attempts, random) : nextNodeDelayMs(attempts, isRedirect, random);",
    replace: "return 0;",
    tests: { "packages/client/test/cluster.slow.test.ts": "are not asked without end" },
  },
  {
    id: "client.believe-old-terms",
    breaks: "a node with old news takes the client away from the leader",
    file: "packages/client/src/topology.ts",
    find: `if (term < this.#term) return false;
    const before = this.#leader;
    const isNews = term > this.#term || before === undefined;`,
    replace: "const [before, isNews] = [this.#leader, true];",
    tests: {
      "packages/client/test/cluster.slow.test.ts": "a node whose news are old is not believed",
    },
  },
  {
    id: "client.limit-resumes-early",
    breaks: "refused requests are repeated while later refusals are on their way",
    file: "packages/client/src/pacer.ts",
    find: "(first === undefined || !this.#awaitsRefusals(first))",
    replace: "true",
    tests: {
      "packages/client/test/pacer.slow.test.ts": "a write that is on its way during the pause",
    },
  },
  {
    id: "client.limit-waits-at-deposed",
    breaks: "a refused request waits at a node that no longer leads",
    file: "packages/client/src/dispatcher.ts",
    find: "if (this.#deposed.has(channel)) redirected",
    replace: "if (false) redirected",
    tests: {
      "packages/client/test/pacer.slow.test.ts": "a refusal that comes after its node has said",
    },
  },
  {
    id: "client.large-step-expires-cursor",
    breaks: "a cursor expires while a slow reader works through a large step",
    file: "packages/client/src/remote-batches.ts",
    find: "(this.#prefetched.length === 0 || this.#isSlow)",
    replace: "this.#prefetched.length === 0",
    tests: { "packages/client/test/far-away.slow.test.ts": "the cursor of a loop that slows down" },
  },
];
