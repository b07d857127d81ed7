/** Builds, replaces and drops the indexes of a subject, while its holder writes. */
import { encodeDocument } from "@kvs/codec";
import { isKvsError, pick, sleep } from "@kvs/env/internal";
import { Encoded } from "@kvs/protocol";
import { collectionOf } from "../documents/workloads/collections.ts";
import type { Index } from "./feature.ts";
import { decidePrepared } from "./settle.ts";
import { type Turn, executorOf } from "./turn.ts";

/** After the last fault, builds of some hundred documents end within this time. */
const BUILD_MS = 30_000;
const LOOK_MS = 100;
/** How long a build takes before its caller looks for what holds it up. */
const PATIENCE_MS = 2000;

/**
 * Changes one index. The manual lets that fail if the collection is repeatedly dropped or renamed meanwhile. `setUp` can do
 * so: each try of a build makes the collection without its options, and `setUp` drops it again.
 */
export async function changeIndex(turn: Turn): Promise<void> {
  const { subject } = turn;
  const { moveCount } = subject;
  try {
    await changeSomeIndex(turn);
  } catch (error) {
    if (!isKvsError(error, "COLLECTION_MOVED") || subject.moveCount - moveCount < 2) throw error;
    turn.reach("change of an index that gives way to repeated drops");
  }
}

/** Mostly it builds an index that is missing. One that it drops is mostly built again at once. */
async function changeSomeIndex(turn: Turn): Promise<void> {
  const { client, random, setup, subject } = turn;
  const collection = collectionOf(client.database, setup.name);
  const changing = setup.indexes.filter(({ isFixed }) => !isFixed);
  if (changing.length === 0) return;
  const names = new Set((await collection.indexes()).map(({ name }) => name));
  const missing = changing.filter(({ name }) => !names.has(name));
  const index = pick(random, missing.length > 0 && random.chance(0.8) ? missing : changing);
  subject.note(() => `another client changes the index ${index.name}`);
  if (names.has(index.name) && index.otherOptions !== undefined && random.chance(0.5))
    return replace(turn, index);
  if (names.has(index.name) && (await collection.dropIndex(index.name)))
    turn.reach("dropped index");
  if (random.chance(0.9)) await build(turn, index);
}

/** Waits for the builds that are under way, and builds what is missing. */
export async function finishBuilds(turn: Turn): Promise<void> {
  const { client, setup } = turn;
  const { clock } = client.environment;
  const endMs = clock.monotonicMs() + BUILD_MS;
  while (
    (await collectionOf(client.database, setup.name).indexes()).some(
      ({ state }) => state !== "ready",
    )
  ) {
    if (clock.monotonicMs() > endMs) return turn.broke("builds end", "one does not");
    await sleep(clock, LOOK_MS);
  }
  for (const index of setup.indexes)
    if (!index.isFixed && index.takesHints !== true) await build(turn, index);
}

/** A build waits for prepared transactions, whose clients may have died: an operator would decide them. */
async function build(turn: Turn, index: Index): Promise<void> {
  const { client, setup } = turn;
  const options = { ...index.options, name: index.name };
  const hasEnded = collectionOf(client.database, setup.name)
    .createIndex(index.fields, options)
    .then(() => true);
  try {
    while (!(await Promise.race([hasEnded, sleep(client.environment.clock, PATIENCE_MS)])))
      await decidePrepared(client).catch((error: unknown) => client.notes.refused(error));
    turn.reach("built index");
  } catch (error) {
    const mayCollide = index.uniqueKeys === undefined ? [] : ["DUPLICATE_KEY"];
    const mayDiffer = index.otherOptions === undefined ? [] : ["INDEX_CONFLICT"];
    if (!isKvsError(error, "INDEX_DROPPED", ...mayCollide, ...mayDiffer)) throw error;
    turn.reach(`build that ends with ${error.code}`);
  }
}

/** Begins to build one of the two definitions of an index in place of the other, as `updateSearchIndex` does. */
async function replace(turn: Turn, index: Index): Promise<void> {
  const definition = encodeDefinition(
    index,
    pick(turn.random, [index.options, index.otherOptions]),
  );
  await executorOf(turn).execute(
    { type: "replaceIndex", collection: turn.setup.name, definition },
    {},
  );
  turn.reach("replaced index");
}

/** The definition of an index, as a request carries it. */
export function encodeDefinition(index: Index, options: Index["options"] = index.options): Encoded {
  const definition = { name: index.name, key: Object.entries(index.fields), ...options };
  return new Encoded(encodeDocument(definition as never));
}
