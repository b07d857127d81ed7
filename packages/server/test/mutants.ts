/** Deliberate bugs of connections, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "server.ack-before-commit",
    breaks: "a put is answered before it is durable",
    file: "packages/server/src/connection/handlers.ts",
    find: "if (!(result instanceof Promise)) responder.respond(request, result, writer);",
    replace:
      'if (result instanceof Promise && data.type === "put") { result.catch(() => undefined); responder.respond(request, 1, NUMBER); }\nelse if (!(result instanceof Promise)) responder.respond(request, result, writer);',
    tests: {
      "packages/server/test/exchange.slow.test.ts": "what is answered has taken effect",
      "packages/client/test/faults.slow.test.ts": "a server that dies: each write happens once",
    },
  },
  {
    id: "server.no-cursor-expiry",
    breaks: "cursors live as long as their connection",
    file: "packages/server/src/connection/cursor-table.ts",
    find: "nowMs - cursor.lastUsedMs < idleMs",
    replace: "true",
    tests: {
      "packages/server/test/cursors.slow.test.ts":
        "a cursor that is not stepped for half an hour expires",
    },
  },
  {
    id: "server.transactions-survive",
    breaks: "a connection that ends leaves its transactions open",
    file: "packages/server/src/connection/transaction-table.ts",
    find: "abandon(): void {\n    this.#isClosed = true;",
    replace: "abandon(): void {\n    this.#isClosed = true;\n    return;",
    tests: {
      "packages/server/test/transactions.test.ts":
        "a connection that is lost rolls its transactions back at once",
    },
  },
  {
    id: "server.limit-lets-overtake",
    breaks: "a write passes one that was refused for a rate",
    file: "packages/server/src/limits/throttle.ts",
    find: "if (!repeatsInOrder && id !== turn.id) return;",
    replace: "if (id !== turn.id) return;",
    tests: {
      "packages/server/test/limits/throttle.test.ts": "no write overtakes a refused one",
      "packages/client/test/pacer.slow.test.ts": "a write that is on its way during the pause",
    },
  },
  {
    id: "server.limit-commits-with-gap",
    breaks: "a transaction commits without the request that could not wait",
    file: "packages/server/src/connection/client-transaction.ts",
    find: "return this.#rollBack().catch(() => undefined); // before",
    replace: "return Promise.resolve(); // before",
    tests: {
      "packages/client/test/pacer.slow.test.ts":
        "a transaction whose request cannot wait commits nothing",
    },
  },
  {
    id: "server.limit-keeps-unread-answers",
    breaks: "a slow reader's answers fill the memory of all",
    file: "packages/server/src/connection/outbox.ts",
    find: "return this.#isBlocked && this.#unsentBytes > limitBytes * UNREAD_FRACTION;",
    replace: "return false;",
    tests: {
      "packages/server/test/exchange.slow.test.ts": "does not hold up the long reads of others",
    },
  },
  {
    id: "server.limit-reads-after-write",
    breaks: "a read that was put off sees a later write",
    file: "packages/server/src/connection/responder.ts",
    find: " && writeCount === this.#writeCount",
    replace: "",
    tests: { "packages/server/test/exchange.slow.test.ts": "do not see its later write" },
  },
  {
    id: "server.limit-sorts-unbounded",
    breaks: "a sort ignores the memory of its query",
    file: "packages/query/src/language/sort/external-sorter.ts",
    find: "space.queryBytes ?? Infinity",
    replace: "Infinity",
    tests: {
      "packages/client/test/query-memory.slow.test.ts": "a sort and a distinct stay within",
    },
  },
];
