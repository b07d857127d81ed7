/**
 * The forms of the codec's functions that take a document of any length. Each does its work at once if the document is short,
 * and otherwise over several turns, during which the bytes must stay unchanged.
 */
import { type Soon, type Turns } from "@kvs/env";
import { decodeExact, decodeExactAt, decodeExactInTurns } from "./document-decode.ts";
import { SHORT_DOCUMENT_BYTES, decodeExactListedInTurns } from "./document-members.ts";
import { checkDocument, checkDocumentInTurns, hasValuesAtMost } from "./document-scan.ts";
import { type DocumentLimits, type DocumentValue } from "./document-value.ts";

/**
 * Whether a document of this length takes the shortcut `short-document`, and is thus handled without a pause. Outside the
 * codec, only the paths that docs/shortcuts.md lists for that shortcut ask this. All other code calls a form that chooses.
 */
export function isShortDocument(lengthBytes: number, { shortDocument }: Turns): boolean {
  if (lengthBytes > SHORT_DOCUMENT_BYTES || shortDocument?.isOn === false) return false;
  shortDocument?.noteTaken();
  return true;
}

/** As `checkDocument`. Returns a promise only for a long document. */
export function checkDocumentSoon(bytes: Uint8Array, turns: Turns): Promise<void> | undefined {
  if (!isShortDocument(bytes.length, turns)) return checkDocumentInTurns(bytes, turns);
  checkDocument(bytes);
  return undefined;
}

/** As `decodeExact`. The result is `undefined`, and nothing is decoded, if the document has more than `valuesMax` values. */
export function decodeExactSoon(
  bytes: Uint8Array,
  limits: DocumentLimits & { readonly valuesMax: number },
  turns: Turns,
): Soon<DocumentValue | undefined> {
  if (!isShortDocument(bytes.length, turns)) return decodeExactInTurns(bytes, limits, turns);
  // Each value takes a byte at least, so fewer bytes need no count.
  const { valuesMax } = limits;
  if (bytes.length > valuesMax && !hasValuesAtMost(bytes, valuesMax, limits)) return undefined;
  return decodeExact(bytes, limits);
}

/** As `decodeExactListedInTurns`, for a value that `checkDocument` accepts and that is only compared or encoded. */
export function decodeExactListedSoon(value: Uint8Array, turns: Turns): Soon<DocumentValue> {
  return isShortDocument(value.length, turns)
    ? decodeExactAt(value, 0)
    : decodeExactListedInTurns(value, turns);
}
