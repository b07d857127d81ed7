import { decodeExact, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import { documentFrom } from "../../src/commands/members.ts";
import { MessageBody } from "../../src/wire/message-body.ts";
import { bsonOf, flipped, generatedDocuments, hexOf, patched } from "./generated.ts";
import { storedFromBson } from "./stored-from-bson.ts";

function bodyOf(bson: Uint8Array): MessageBody {
  const body = new MessageBody(bson);
  body.addDocument(0, bson.length);
  return body;
}

test("a scalar is what its conversion gives, also in a damaged command", () => {
  const command = bsonOf({ text: "bücher", empty: "", int: -70_000, yes: true, no: false, x: 0.5 });
  let count = 0;

  for (const bson of [command, ...flipped(command)]) {
    let body: MessageBody;
    try {
      body = bodyOf(bson);
    } catch {
      continue;
    }
    for (const name of body.names.filter((each) => body.scalar(each) !== undefined)) {
      expect(body.scalar(name)).toBe(decodeExact(body.stored(name)!));
      count++;
    }
  }

  expect(count).toBeGreaterThan(100);
});

test.each([2, 32, 33, 34, 500])("a duplicate is found among %i names", (count) => {
  const members = Array.from({ length: count - 1 }, (_, at) => [`n${1000 + at}`, at]);
  const bson = bsonOf(new Map([...members, ["other", -1]] as [string, number][]));

  for (const [name, value] of [members[0]!, members.at(-1)!]) {
    const body = bodyOf(patched(bson, "other", name as string));

    expect([body.duplicate, body.value(name as string)]).toEqual([name, value]);
  }
  expect(bodyOf(bson).duplicate).toBeUndefined();
});

test("values that share their storage stay as they were made", () => {
  const documents = generatedDocuments(5, 500).map(bsonOf);
  const made: [Uint8Array, string][] = [];

  for (const bson of documents) {
    const stored = storedFromBson(bson);
    const joined = documentFrom({ filter: stored, absent: undefined, limit: encodeDocument(1) });
    expect(hexOf(joined)).toBe(hexOf(encodeDocument({ filter: decodeExact(stored), limit: 1 })));
    made.push([stored, hexOf(stored)], [joined, hexOf(joined)]);
  }

  expect(made.map(([bytes]) => hexOf(bytes))).toEqual(made.map(([, hex]) => hex));
});
