import {
  TRANSACTION_TIMEOUT_MS_MAX,
  checkGlobalId,
  checkPrepareOptions,
  checkTransactionOptions,
} from "@kvs/protocol/internal";
import { NO_CONTENT, committed, json } from "../reply.ts";
import { AS, DATABASE, type Route } from "../route.ts";
import { COUNT, FLAG, NUMBER, TEXT, choice, described, input, listOf, output } from "../schema.ts";
import { COMMITTED } from "./key-routes.ts";

const TRANSACTION = `${DATABASE}/transactions/{transaction}`;

export const TRANSACTION_ROUTES: readonly Route[] = [
  {
    name: "begin",
    at: `POST ${DATABASE}/transactions`,
    summary:
      "Begins a transaction. To run a request in it, pass its id in the `transaction` parameter.",
    requests: [],
    query: AS,
    body: input(
      {},
      {
        isolation: choice("serializable", "snapshot", "read-committed"),
        mode: choice("pessimistic", "optimistic"),
        readOnly: FLAG,
        timeoutMs: {
          type: "integer",
          minimum: 1,
          maximum: TRANSACTION_TIMEOUT_MS_MAX,
          description:
            "The idle time in milliseconds after which the transaction is rolled back. Default: 60,000.",
        },
      },
    ),
    answers: { 201: output({ transaction: TEXT }) },
    isOfLeader: true,
    async run(call) {
      const options = checkTransactionOptions(call.body<object>());
      return json(
        { transaction: await call.asked.services.transactions.begin(call, options) },
        201,
      );
    },
  },
  {
    name: "commit",
    at: `POST ${TRANSACTION}/commit`,
    summary: "Commits a transaction.",
    requests: ["commit"],
    answers: { 200: COMMITTED },
    kind: "commit",
    run: async (call) => committed(await call.execute({ type: "commit" }, {})),
  },
  {
    name: "rollback",
    at: `POST ${TRANSACTION}/rollback`,
    summary: "Rolls back a transaction.",
    requests: ["rollback"],
    answers: { 204: undefined },
    kind: "release",
    async run(call) {
      await call.execute({ type: "rollback" }, {});
      return NO_CONTENT;
    },
  },
  {
    name: "savepoint",
    at: `POST ${TRANSACTION}/savepoint`,
    summary: "Creates a savepoint in a transaction.",
    requests: ["savepoint"],
    answers: { 200: output({ savepoint: COUNT }) },
    run: async (call) => json({ savepoint: await call.execute({ type: "savepoint" }, {}) }),
  },
  {
    name: "rollbackTo",
    at: `POST ${TRANSACTION}/rollbackTo`,
    summary: "Undoes the writes since a savepoint.",
    requests: ["rollbackTo"],
    body: input({ savepoint: COUNT }),
    answers: { 204: undefined },
    async run(call) {
      await call.execute(
        { type: "rollbackTo", mark: call.body<{ savepoint: number }>().savepoint },
        {},
      );
      return NO_CONTENT;
    },
  },
  {
    name: "prepare",
    at: `POST ${TRANSACTION}/prepare`,
    summary: "Prepares a transaction, as the first phase of a two-phase commit.",
    requests: ["prepare"],
    body: input({ globalId: TEXT }, { coordinator: TEXT }),
    answers: { 204: undefined },
    kind: "commit",
    async run(call) {
      const { globalId, coordinator = "" } = call.body<{
        globalId: string;
        coordinator?: string;
      }>();
      checkGlobalId(globalId);
      checkPrepareOptions({ coordinator });
      await call.execute({ type: "prepare", globalId, coordinator }, {});
      return NO_CONTENT;
    },
  },
  {
    name: "listPrepared",
    at: "GET /prepared",
    summary: "Lists the prepared transactions that are not yet committed or rolled back.",
    requests: ["inDoubt"],
    answers: {
      200: listOf(
        output({ globalId: TEXT, coordinator: TEXT, preparedAtMs: NUMBER, keyCount: COUNT }),
      ),
    },
    isOfLeader: true,
    run: async (call) => json(await call.db.inDoubt()),
  },
  {
    name: "decidePrepared",
    at: "POST /prepared/{globalId}",
    summary: "Commits or rolls back a prepared transaction. Safe to retry.",
    requests: ["decidePrepared"],
    body: input({ decision: choice("commit", "rollback") }),
    answers: {
      200: output({ version: described(COUNT, "The version of the commit; 0 after a rollback.") }),
    },
    async run(call) {
      const globalId = call.parameter("globalId");
      const isCommit = call.body()["decision"] === "commit";
      checkGlobalId(globalId);
      return json({
        version: await call.execute({ type: "decidePrepared", globalId, isCommit }, {}),
      });
    },
  },
];
