import { encodeUtf8 } from "@kvs/codec/internal";
import { type HttpRequest } from "@kvs/env";
import { expect, test } from "vitest";
import { BodyReader } from "../src/request-input.ts";
import { type CompleteRoute } from "../src/route.ts";

const OF_LISTS = { body: { type: "array" } } as CompleteRoute;

function requestOf(elements: number, last = "0"): HttpRequest {
  return { body: encodeUtf8(`[${"[1,2],".repeat(elements - 1)}${last}]`) } as HttpRequest;
}

test("a long body is parsed with pauses, to the same value or refusal as a short one", async () => {
  let pauses = 0;
  const reader = new BodyReader({ wait: () => void pauses++ });
  const read = async (elements: number, last: string): Promise<unknown> =>
    ((await reader.read(requestOf(elements, last), OF_LISTS, "ada")) as unknown[]).slice(-2);

  for (const elements of [2, 50_000]) {
    expect(await read(elements, '{"$date":"1970-01-01T00:00:00Z"}')).toEqual([[1, 2], new Date(0)]);
    await expect(read(elements, '{"a":1,"a":2}')).rejects.toThrow('"a" appears twice');
    await expect(read(elements, "[")).rejects.toThrow("the body is not valid JSON");
    expect(pauses > 30).toBe(elements > 2);
  }
});

test("an owner's long body waits for one of another owner, and not for all", async () => {
  const reader = new BodyReader({ wait: () => Promise.resolve() });
  const request = requestOf(100_000);
  const order: string[] = [];

  await Promise.all(
    ["loud", "loud", "loud", "quiet"].map(async (owner) => {
      await reader.read(request, OF_LISTS, owner);
      order.push(owner);
    }),
  );

  expect(order).toEqual(["loud", "quiet", "loud", "loud"]);
});
