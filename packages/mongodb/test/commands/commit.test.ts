import { expect, test } from "vitest";
import type { Scope } from "../../src/command.ts";
import { commit } from "../../src/commands/commit.ts";

test("each part of a retryable list has room for the words of its texts in an index", async () => {
  const [wordCount, entriesMax] = [1000, 500_000];
  const content = new Uint8Array(wordCount * "abc ".length);
  const operations = Array.from({ length: 1000 }, () => ({ type: "insert", content }) as const);
  const parts: number[] = [];
  const execute = async (part: { operations: unknown[] }): Promise<object> => {
    parts.push(part.operations.length);
    return {};
  };
  const retryable = { session: Uint8Array.of(1) };
  const scope = { executor: { execute }, context: { retryable } } as unknown as Scope;

  await commit(scope, { type: "modify", collection: "c", operations, onError: "stop" });

  expect(parts.reduce((sum, count) => sum + count)).toBe(1000);
  expect(Math.max(...parts) * wordCount).toBeLessThan(entriesMax);
});
