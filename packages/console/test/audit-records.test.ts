import { expect, test } from "vitest";
import {
  type AuditRecord,
  type NodeLog,
  needsMore,
  summaryOf,
  takePage,
} from "../src/pages/access/audit-records.ts";

function recordAt(seq: number): AuditRecord {
  return { seq, time: new Date(seq).toISOString(), category: "admin", action: "drop" };
}

function logOf(node: string, seqs: readonly number[], next?: string): NodeLog {
  return { node, isOn: true, records: seqs.map(recordAt), next };
}

test("the pages of several logs have every record once, newest first", () => {
  const all = Array.from({ length: 180 }, (_, at) => 180 - at);
  const logs = [0, 1].map((odd) =>
    logOf(
      `n${odd}`,
      all.filter((seq) => seq % 2 === odd),
    ),
  );

  const first = takePage(logs);
  const second = takePage(first.rest);

  expect([...first.records, ...second.records].map(({ seq }) => seq)).toEqual(all);
  expect([first.records.length, second.rest]).toEqual([100, []]);
});

test("a log whose search has stopped early goes on, even if it has given no record", () => {
  const { rest } = takePage([logOf("n1", [], "1:500"), logOf("n2", [1])]);

  expect(rest.map((log) => [log.node, needsMore(log)])).toEqual([["n1", true]]);
});

test("a summary begins with the subject, and omits the database of a request about the server", () => {
  const change = { action: "drop", name: "acme" };
  const record = {
    ...recordAt(1),
    address: "10.0.0.1",
    database: "default",
    tenant: "acme",
    change,
  };

  expect(summaryOf(record)).toBe("action=drop name=acme address=10.0.0.1");
});
