/** Copies documents from the past into the present. Each write demands the present version that the user was shown. */
import { type AnyDocument } from "@kvs/codec";
import { isApiError, messageOf } from "../../api/api-error.ts";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { type CollectionName, countMatches, exactBody, findPage } from "../../api/documents.ts";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { filterOfDocuments, identityOf } from "./row-identity.ts";
import { type Stored, type Versioned, type Writer, filterOfWhole, storedRow } from "./stored.ts";

/** Both versions of all documents are in the page's memory while the user looks at them. */
const CHARACTERS_MAX = 64_000_000;

export interface PastSource {
  readonly writer: Writer;
  readonly name: CollectionName;
  readonly options: CollectionOptions;
  readonly at: string;
}

export interface Comparison {
  readonly stored: Stored;
  readonly past: AnyDocument;
  /** Absent if the document has been deleted. */
  readonly present: Versioned | undefined;
}

/** Reads both versions of each document in full, because a row may be projected or shortened. */
export async function compareWithPresent(
  { writer, name, options, at }: PastSource,
  listed: readonly AnyDocument[],
  signal: AbortSignal,
): Promise<Comparison[]> {
  const comparisons: Comparison[] = [];
  let characters = 0;
  for (const row of listed) {
    const query = { filter: filterOfDocuments([row], identityOf(options)), at, limit: 2 };
    const [past, twin] = (await findPage(writer.api, name, query, signal)).documents;
    if (past === undefined || twin !== undefined)
      throw new Error(
        "the _id of a selected row does not identify exactly one document; use kvsctl export --at instead",
      );
    const stored = storedRow(writer, name, past, options);
    const present = await stored.read(signal);
    characters += exactBody({ past, present: present?.value }).length;
    if (characters > CHARACTERS_MAX && comparisons.length > 0)
      throw new Error("these documents are too large to compare at once; select fewer");
    comparisons.push({ stored, past, present });
  }
  return comparisons;
}

/** Writes one document after the other, until the signal is set. @throws {Error} at the first that fails, with the number of those before it. */
export async function putBack(
  source: PastSource,
  all: readonly Comparison[],
  signal: AbortSignal,
): Promise<void> {
  for (const [doneCount, { stored, past, present }] of all.entries()) {
    try {
      await checkReadExactly(source, past, signal);
      await stored.write(past, present);
    } catch (error) {
      const isRace = isApiError(error, "VERSION_MISMATCH", "DUPLICATE_ID");
      if (!isRace && doneCount === 0) throw error;
      const done = `Stopped after ${formatCount(doneCount)} of ${formatDocuments(all.length)}.`;
      const cause = isRace
        ? "Another client has changed a document in the meantime. Review the differences, and try again."
        : messageOf(error);
      throw new Error(`${doneCount === 0 ? "Nothing was put back." : done} ${cause}`, {
        cause: error,
      });
    }
  }
}

/** A stored object such as `{"$oid": "…"}` arrives as the value that it spells. Only the server can tell that the two differ. */
async function checkReadExactly(
  source: PastSource,
  past: AnyDocument,
  signal: AbortSignal,
): Promise<void> {
  const { writer, name, options, at } = source;
  const filter = filterOfWhole(past, filterOfDocuments([past], identityOf(options)));
  if ((await countMatches(writer.api, name, { filter, at }, signal)) === 0)
    throw new Error(
      "a document contains an object that looks like an Extended JSON type, which the console would alter; " +
        "copy the document with db.at() in your code instead",
    );
}
