import { expect, test } from "vitest";
import {
  type Stage,
  decodeStages,
  encodeStages,
  readPipeline,
  stagesOfText,
} from "../src/pages/queries/stages.ts";

function stagesOf(...typed: readonly [name: string, text: string, isOff?: boolean][]): Stage[] {
  return typed.map(([name, text, isOff = false], id) => ({ id, name, text, isOff }));
}

function typesOf(stages: readonly Stage[]): string[] {
  return readPipeline(stages).readings.map(({ type }) => type);
}

test("stages that are off or empty are left out, and each other one is previewed with those before it", () => {
  const stages = stagesOf(
    ["$match", "{a: 1}"],
    ["$skip", "{", true],
    ["$sort", " "],
    ["$limit", "3"],
  );

  const { readings, pipeline } = readPipeline(stages);

  expect(pipeline).toEqual([{ $match: { a: 1 } }, { $limit: 3 }]);
  expect(readings).toMatchObject([
    { prefix: [{ $match: { a: 1 } }] },
    { type: "off" },
    { type: "empty" },
    { prefix: pipeline },
  ]);
});

test("a stage that cannot be read blocks those after it", () => {
  const stages = stagesOf(["$limit", "1"], ["$match", "{a: "], ["$limit", "3"]);

  expect(typesOf(stages)).toEqual(["reads", "wrong", "blocked"]);
  expect(readPipeline(stages).pipeline).toBeUndefined();
});

test.each([
  ["$out", '"report"'],
  ["$out", '{db: "shop", coll: "report"}'],
  ["$merge", '{into: {coll: "report"}}'],
])("no preview has %s %s", (name, text) => {
  const stages = stagesOf(["$limit", "1"], [name, text], ["$limit", "3"]);

  expect(typesOf(stages)).toEqual(["reads", "writes", "wrong"]);
  expect(readPipeline(stages).writer).toEqual({ name, target: "report" });
});

test.each([
  "[{$match: {n: NumberLong(5)}}, {$limit: 2},]",
  'db.getCollection("a").aggregate(\n[{"$match": {"n": {"$numberLong": "5"}}}, {$limit: 2}]\n).toArray();\n',
])("%j is pasted with its types", (text) => {
  expect(readPipeline(stagesOfText(text)).pipeline).toEqual([{ $match: { n: 5n } }, { $limit: 2 }]);
});

test.each(["[{$limit: 1}, {a: 1}]", "[{$limit: 1}, {$skip: 1, $limit: 1}]", "[{$limit: 1}, 2]"])(
  "pasting %s names the stage that is wrong",
  (text) => expect(() => stagesOfText(text)).toThrow("stage 2 must be"),
);

test("the URL keeps half typed and switched off stages, and a broken one gives none", () => {
  const stages = stagesOf(["$match", '{a: "'], ["$limit", "3", true]);

  expect(decodeStages(encodeStages(stages))).toEqual(stages);
  expect(["", "[[", "7", "[7]", "[[1, 2]]"].flatMap(decodeStages)).toEqual([]);
});
