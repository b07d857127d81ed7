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
];
