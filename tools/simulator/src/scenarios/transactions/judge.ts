import {
  type HistoryEvent,
  type HistoryLevel,
  type Transaction,
  checkTransactions,
  isForbidden,
} from "@kvs/sim/internal";
import { type Isolation } from "@kvs/txn";
import { type RunNotes } from "./run-notes.ts";
import { type StoreWitness, asAsked } from "./store-witness.ts";

/** What each level promises of a history. */
const LEVELS: Readonly<Record<Isolation, HistoryLevel>> = {
  "read-committed": "read-committed",
  snapshot: "snapshot",
  serializable: "strict-serializable",
};

/** Judges a store from outside and from inside, and counts the anomalies that its level allows. */
export function judge(witness: StoreWitness, isolation: Isolation, notes: RunNotes): void {
  const history = inOrder(witness);
  for (const anomaly of checkTransactions(history).anomalies) {
    if (isForbidden(anomaly, LEVELS[isolation])) {
      notes.violation(`store ${witness.name}: ${isolation} shows ${anomaly.text}`);
    } else if (anomaly.order === "data") notes.count(`${isolation}: ${anomaly.type}`);
  }
  notes.count("transactions judged from outside", history.length);
  notes.count("operations replayed by timestamp", witness.whiteBox.operations);
  for (const text of witness.whiteBox.violations()) notes.violation(text);
}

/** The history as events that other judges read. */
export function eventsOf(witness: StoreWitness): HistoryEvent[] {
  const moments = inOrder(witness).flatMap((transaction) => {
    const { invokedAt, completedAt, outcome } = transaction;
    const asked = { time: invokedAt, transaction, isEnd: false };
    return outcome === "info" ? [asked] : [asked, { time: completedAt, transaction, isEnd: true }];
  });
  return moments
    .toSorted((a, b) => a.time - b.time)
    .map(({ time, transaction, isEnd }, index): HistoryEvent => {
      const { process, outcome, operations } = transaction;
      const type = isEnd ? outcome : "invoke";
      const value = type === "ok" ? operations : operations.map((step) => asAsked(step));
      return { index, time, process, type, f: "txn", value };
    });
}

function inOrder({ history }: StoreWitness): Transaction[] {
  return history.toSorted((a, b) => a.invokedAt - b.invokedAt);
}
