/**
 * Entity tags and conditional requests, as in RFC 9110, 8.8.3 and 13.
 *
 *   tag of a key        "VERSION"
 *   tag of a document   "VERSION-COMMIT-PLACE"
 *   tag of a definition "CHECKSUM"                 of a user, a role, an API key, a tenant, a schema or rules
 *
 * 1. The version of a key is that of its commit, so it never comes again. The `_version` of a document can come again
 *    after a restore, a forced promotion or a rolled-back transaction. So its tag also has the commit that wrote it, and a
 *    checksum of its row's key, which differs for the same id in another collection.
 * 2. A write within a transaction has no commit yet. Its tag has 0 there, and holds only within that transaction.
 * 3. `If-Match` also takes a bare version, such as a document's `_version`.
 * 4. The database shows a write its row under the row's lock, so nothing comes between the check and the write.
 */
import { crc32, encodeUtf8 } from "@kvs/codec/internal";
import type { HttpRequest } from "@kvs/env";
import { type RowWitness, type WitnessedRow, protocolError } from "@kvs/protocol/internal";
import { badRequest } from "./errors.ts";
import type { CompleteRoute } from "./route.ts";

const VERSION = /^[1-9]\d*(?=$|-[\da-z]+-[\da-z]+$)/;
/** One member of a list. A proxy that compresses an answer marks its tag as weak, and a shell removes the quotes. */
const LISTED_TAG = /[\t ,]*(?:W\/)?(?:"([^"\s]*)"|([1-9][\da-z-]*))[\t ]*(?:,[\t ,]*|$)/gy;

/** What a tag is made of. */
export interface Tagged {
  /** 0 within a transaction, where the write of a key has no version yet. */
  readonly version?: number | undefined;
  /** Of a document. */
  readonly stamp?: { readonly commit: number; readonly place: number } | undefined;
}

/** The tag without its quotes; `undefined` if there is none. */
export function tagOf({ version = 0, stamp }: Tagged): string | undefined {
  if (version === 0) return undefined;
  if (stamp === undefined) return `${version}`;
  return `${version}-${stamp.commit.toString(36)}-${stamp.place.toString(36)}`;
}

/** A definition has no version, so a checksum of its JSON takes that place. 0 would mean "no tag". */
export function definitionTag(json: string): Tagged {
  return { version: crc32(encodeUtf8(json)) + 1 };
}

/** The tags of a header, without their quotes. */
type Tags = "*" | readonly string[];

/** What `If-Match` and `If-None-Match` demand of a key or a document. */
export class Condition {
  readonly #match: Tags | undefined;
  readonly #noneMatch: Tags | undefined;

  private constructor(match: Tags | undefined, noneMatch: Tags | undefined) {
    this.#match = match;
    this.#noneMatch = noneMatch;
  }

  /** `undefined` for a request without one. @throws {KvsError} `HTTP_BAD_REQUEST`. */
  static of({ headers }: HttpRequest, route: CompleteRoute): Condition | undefined {
    const [match, noneMatch] = [headers.get("if-match"), headers.get("if-none-match")];
    if ((match ?? noneMatch) === undefined) return undefined;
    if (route.hasVersion !== true) {
      if (!route.isWrite) return undefined;
      throw badRequest("this route does not support If-Match or If-None-Match");
    }
    // A read harms nothing, so there a header that cannot be read only matches no tag.
    const read = (name: string, text: string | undefined): Tags | undefined => {
      const tags = text === undefined ? text : (tagsIn(text) ?? []);
      if (tags?.length !== 0 || !route.isWrite) return tags;
      throw badRequest(`${name} must be * or a list of ETags from earlier responses, such as "3"`);
    };
    return new Condition(read("If-Match", match), read("If-None-Match", noneMatch));
  }

  /** Whether a write needs something to be there. */
  get demandsPresence(): boolean {
    return this.#match !== undefined;
  }

  /** Whether it is `If-Match: *` alone, which is met by whatever is there. */
  get isAny(): boolean {
    return this.#match === "*" && this.#noneMatch === undefined;
  }

  /**
   * For the request itself. It decides where the witness does not reach the rows, as in a folder that another process owns.
   * It may refuse a write that a list allows, but allows none at a version that the condition refuses.
   */
  get ifVersion(): number | undefined {
    if (this.isAny) return undefined;
    if (this.#match === undefined) return 0;
    const first = this.#noneMatch === undefined ? versionIn(this.#match[0]!) : undefined;
    return first ?? Number.MAX_SAFE_INTEGER;
  }

  /** The one version that it names: that of a single tag in `If-Match`, or 0 for `If-None-Match: *`. */
  get onlyVersion(): number | undefined {
    const [match, noneMatch] = [this.#match, this.#noneMatch];
    if (match === undefined) return noneMatch === "*" ? 0 : undefined;
    const isSingle = match !== "*" && match.length === 1 && noneMatch === undefined;
    return isSingle ? versionIn(match[0]!) : undefined;
  }

  /** The header that is not met. @param current `undefined` if nothing is there. */
  unmetBy(current: Tagged | undefined): "If-Match" | "If-None-Match" | undefined {
    const has = (tags: Tags, isOwn: (tag: string) => boolean): boolean =>
      current !== undefined && (tags === "*" || tags.some(isOwn));
    const own = current && tagOf(current);
    const matches = (tag: string): boolean => tag === own || tag === `${current!.version}`;
    if (this.#match !== undefined && !has(this.#match, matches)) return "If-Match";
    const isListed = this.#noneMatch !== undefined && has(this.#noneMatch, (tag) => tag === own);
    return isListed ? "If-None-Match" : undefined;
  }

  /** The condition as part of the fingerprint of an idempotency key. Fingerprints are stored, so this form must not change. */
  toJSON(): unknown {
    const [match, noneMatch] = [this.#match, this.#noneMatch];
    if (this.isAny) return "*";
    const version = this.onlyVersion;
    const isBare = version !== undefined && (match === undefined || match[0] === `${version}`);
    return isBare ? version : { match, noneMatch };
  }
}

/** Checks the condition of one request against its row, and learns the tag for the answer. */
export class TagWitness implements RowWitness {
  readonly #condition: Condition | undefined;
  readonly #isOfDocument: boolean;
  readonly #transaction: string;
  #key: Uint8Array | undefined;
  #found: WitnessedRow | undefined;
  #inserted = 0;
  #commit = 0;

  /**
   * @param condition That of a write.
   * @param transaction The id of the caller's transaction, if the request is a step of one.
   */
  constructor(of: "key" | "document", condition?: Condition, transaction = "") {
    this.#isOfDocument = of === "document";
    this.#condition = condition;
    this.#transaction = transaction;
  }

  found(key: Uint8Array, row: WitnessedRow | undefined): number | undefined {
    [this.#key, this.#found] = [key, row];
    const condition = this.#condition;
    const unmet = condition?.unmetBy(row && this.#tagged(row));
    // With `If-Match: *`, the route answers for what is absent.
    if (unmet === undefined || condition!.isAny) return undefined;
    // The database's own refusal names both versions.
    const { onlyVersion } = condition!;
    if (onlyVersion !== undefined && onlyVersion !== (row?.version ?? 0)) return onlyVersion;
    throw unmetCondition(unmet);
  }

  inserted(version: number): void {
    this.#inserted = version;
  }

  committed(version: number): void {
    this.#commit = version;
  }

  /** The tag of the document as the request has found it; `undefined` if the witness has not seen it. */
  get before(): Tagged | undefined {
    return this.#found && this.#tagged(this.#found);
  }

  /** The same, once the request has written the document. */
  get after(): Tagged | undefined {
    const version = this.#found === undefined ? this.#inserted : this.#found.version + 1;
    return this.#key && this.#tagged({ version, commit: this.#commit });
  }

  #tagged({ version, commit }: WitnessedRow): Tagged {
    if (!this.#isOfDocument) return { version };
    const seed = commit === 0 ? crc32(encodeUtf8(this.#transaction)) : 0;
    return { version, stamp: { commit, place: crc32(this.#key!, seed) } };
  }
}

export function unmetCondition(header: "If-Match" | "If-None-Match"): Error {
  const cause =
    header === "If-Match"
      ? "the stored value does not match If-Match, because it has been changed, replaced or removed"
      : "the stored value matches If-None-Match";
  return protocolError("VERSION_MISMATCH", `${cause}; read it again before retrying`);
}

/** `undefined` if the text is neither `*` nor a list of tags. */
function tagsIn(text: string): Tags | undefined {
  if (text === "*") return text;
  const found = [...text.matchAll(LISTED_TAG)];
  const length = found.reduce((sum, [whole]) => sum + whole.length, 0);
  return length === text.length ? found.map(([, quoted, bare]) => quoted ?? bare!) : undefined;
}

function versionIn(tag: string): number | undefined {
  const version = Number(VERSION.exec(tag)?.[0]);
  return Number.isSafeInteger(version) ? version : undefined;
}
