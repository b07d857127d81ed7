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
];
