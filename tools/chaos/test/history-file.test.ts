import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  HistoryRecorder,
  checkSerializability,
  parseHistory,
  validateHistory,
} from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { HistoryFile } from "../src/cluster/history-file.ts";
import { Sandbox } from "../src/sandbox.ts";

/** A client that finds nothing, and then writes in every way that there is. */
function record(fromNs: number): HistoryRecorder {
  const recorder = new HistoryRecorder();
  const [first, second] = [recorder.newProcess(), recorder.newProcess()];
  recorder.invoke(first, fromNs, { f: "read", value: ["a", null] }).ok(fromNs + 1);
  recorder.invoke(first, fromNs + 2, { f: "write", value: ["a", 1] }).info(fromNs + 3);
  recorder.invoke(second, fromNs + 4, { f: "cas", value: ["a", [1, 2]] }).ok(fromNs + 5);
  const steps = [
    ["append", "list", 3],
    ["r", "list", null],
    ["range", ["a", "b"], null],
  ] as const;
  const answers = [steps[0], ["r", "list", [3]], ["range", ["a", "b"], [["a", 2]]]] as const;
  recorder.invoke(second, fromNs + 6, { f: "txn", value: steps }).ok(fromNs + 7, answers);
  return recorder;
}

test("histories of several databases are one that a judge accepts", () => {
  const sandbox = Sandbox.create();
  try {
    const path = join(sandbox.folder, "history.jsonl");
    const file = new HistoryFile(path);

    file.append("one", record(0).events);
    file.append("two", record(100).events);

    const events = parseHistory(readFileSync(path, "utf8"));
    validateHistory(events);
    expect(events).toHaveLength(16);
    expect(checkSerializability(events).level).toBe("strict-serializable");
    expect(events.at(-1)).toMatchObject({
      process: 3,
      value: [
        ["append", "two/list", 3],
        ["r", "two/list", [3]],
        ["range", ["two/a", "two/b"], [["two/a", 2]]],
      ],
    });
  } finally {
    sandbox.clean();
  }
});
