/**
 * Records MongoDB's answers to drawn expressions and stages, for packages/query/test/language/expression/mongodb-answers.test.ts.
 *
 * The file has one line of canonical Extended JSON for the version and the two documents, then one for each case:
 * `{ e, v }` an expression and its value, absent if it is missing; `{ s, v }` a stage and its result; `code` in place
 * of `v` for an error. `e`, `s` and `code` are plain JSON.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRandom } from "@kvs/env";
import { Command } from "commander";
import { BSON, type Collection, type Document, MongoClient, MongoServerError } from "mongodb";
import {
  type Drawn,
  EXPRESSION_DOCUMENT,
  STAGE_DOCUMENT,
  drawExpression,
  drawStage,
} from "./draw-expression.ts";
import { Mongod } from "./mongod.ts";

const EXACT = { promoteValues: false, bsonRegExp: true, enableUtf8Validation: false };
/** One case in so many is a stage. */
const STAGE_EVERY = 12;

const command = new Command()
  .argument("<file>", "where the answers are written")
  .option("--count <number>", "cases", Number, 2000)
  .option("--seed <number>", "of the cases", Number, 1)
  .parse();
const { count, seed } = command.opts<{ count: number; seed: number }>();
const folder = mkdtempSync(join(tmpdir(), "kvs-expressions-"));
try {
  const mongod = await Mongod.start(folder, "--wiredTigerCacheSizeGB", "0.25");
  if (typeof mongod === "string") throw new Error(mongod);
  try {
    writeFileSync(command.args[0]!, `${(await record(mongod)).join("\n")}\n`);
  } finally {
    await mongod.stop("SIGKILL");
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}

async function record({ url, version }: Mongod): Promise<string[]> {
  await using client = await MongoClient.connect(url);
  const [values, shapes] = [
    client.db("t").collection("values"),
    client.db("t").collection("shapes"),
  ];
  await values.insertOne({ ...EXPRESSION_DOCUMENT });
  await shapes.insertOne({ ...STAGE_DOCUMENT });
  const stored = await values.findOne({}, { ...EXACT, projection: { _id: 0 } });
  const lines = [JSON.stringify(canonical({ version, values: stored, shapes: STAGE_DOCUMENT }))];
  const random = createRandom(seed);
  for (let index = 1; index <= count; index++) {
    const isStage = index % STAGE_EVERY === 0;
    const drawn = isStage ? drawStage(random) : drawExpression(random);
    const answer = await answerOf(
      isStage ? shapes : values,
      isStage ? drawn : { $replaceWith: { v: drawn } },
    );
    const result =
      typeof answer === "number" ? { code: answer } : canonical(isStage ? { v: answer } : answer);
    lines.push(JSON.stringify({ [isStage ? "s" : "e"]: drawn, ...result }));
  }
  return lines;
}

/** The document that the stage makes, or the number of its error. */
async function answerOf(collection: Collection, stage: Drawn): Promise<Document | number> {
  try {
    return (await collection.aggregate([stage as Document], EXACT).toArray())[0]!;
  } catch (error) {
    if (error instanceof MongoServerError) return Number(error.code);
    throw error;
  }
}

function canonical(document: Document): Document {
  return BSON.EJSON.serialize(document, { relaxed: false });
}
