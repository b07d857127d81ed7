/** `$changeStreamSplitLargeEvent`: an event that exceeds a document is told in fragments, each with some of its top-level members. */
import {
  DOCUMENT_MAX_BYTES,
  type Turns,
  entriesOf,
  isDocument,
  utf8Length,
} from "@kvs/codec/internal";
import { resultTooLarge } from "../../execution/aggregate/pipeline-run.ts";
import { type GivenStage } from "../../execution/aggregate/stage.ts";
import { MEMBER_BYTES, bsonBytes, membersOf } from "../../language/bson-bytes.ts";
import { errorAt } from "../../language/expression/operator.ts";

const SPLIT_STAGE = "$changeStreamSplitLargeEvent";
/** Room for the `_id` and the `splitEvent` of a fragment. */
const HEAD_BYTES = 160;
/** As in MongoDB, a message has this much room beyond a document. So a document of any size fits a fragment of its own. */
const BEYOND_BYTES: number = 16 << 10;
/** BSON takes at most so many times the bytes of the stored encoding: an int in a long array has 13 there, and one here. */
const BSON_GROWTH_MAX = 16;

export type Member = readonly [name: string, value: Uint8Array];

/** Removes the stage from the end of a stream's pipeline. @returns Whether it was there. @throws {KvsError} `QUERY_BAD_OPERAND`. */
export function takeSplitStage(stages: GivenStage[]): boolean {
  const stage = stages.find(({ name }) => name === SPLIT_STAGE);
  if (stage === undefined) return false;
  const { operand, at } = stage;
  if (!isDocument(operand) || entriesOf(operand).length > 0)
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      "the argument of this stage must be an empty object",
      7_182_800,
    );
  if (stages.pop() === stage) return true;
  throw errorAt("QUERY_BAD_OPERAND", at, "this stage must be the last in the pipeline", 7_182_802);
}

/**
 * The members of each fragment, without `_id`; `undefined` if the event fits a document. As in MongoDB, the shortest members come
 * first, so the first fragment says what has happened, and to which document.
 *
 * @throws {KvsError} `QUERY_RESULT_TOO_LARGE` if one member is too long; `QUERY_BAD_OPERAND`.
 */
export async function splitEvent(event: Uint8Array, turns: Turns): Promise<Member[][] | undefined> {
  if (event.length * BSON_GROWTH_MAX <= DOCUMENT_MAX_BYTES) return undefined;
  const measured: { readonly member: Member; readonly bytes: number }[] = [];
  const next = membersOf(event, turns);
  for (let member = await next(); member !== undefined; member = await next()) {
    const bytes = MEMBER_BYTES + utf8Length(member[0]) + (await bsonBytes(member[1], turns));
    if (bytes > DOCUMENT_MAX_BYTES + BEYOND_BYTES) throw resultTooLarge(SPLIT_STAGE);
    if (member[0] !== "_id") measured.push({ member, bytes });
  }
  const fragments: Member[][] = [];
  let leftBytes = 0;
  for (const { member, bytes } of measured.toSorted((one, other) => one.bytes - other.bytes)) {
    if (bytes > leftBytes) {
      fragments.push([]);
      leftBytes = DOCUMENT_MAX_BYTES - HEAD_BYTES;
    }
    fragments.at(-1)!.push(member);
    leftBytes -= bytes;
  }
  if (fragments.length < 2 && leftBytes >= 0) return undefined;
  if (measured.every(({ member: [name] }) => name !== "splitEvent")) return fragments;
  const message =
    'cannot split an event that already has a field named "splitEvent"; rename that field';
  throw errorAt("QUERY_BAD_OPERAND", SPLIT_STAGE, message, 7_182_502);
}
