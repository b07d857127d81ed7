/**
 * GeoJSON (RFC 7946). Each feature of a FeatureCollection is a document, in the form that the file has: queries by place name
 * `geometry`, and others `properties.NAME`.
 */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { withoutMark } from "./record-text.ts";
import { TransferFailure } from "./transfer-failure.ts";

const NEWLINE = 0x0a;
const QUOTE = 0x22;
const OPEN_LIST = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** So much of the members beside the features is kept. They are a name, a box and the like. */
const OUTSIDE_CHARACTERS_MAX: number = 64 << 10;
/** The names of longitude and latitude in WGS 84. The standard of 2008 allowed other systems, and programs still write them. */
const DEGREES = /CRS:?84|\b(?:4326|4979|4258|4269)\b/;
const PROPERTY = "properties.";
const GEOMETRY = /^(?:(?:Multi)?(?:Point|LineString|Polygon)|GeometryCollection)$/;

/**
 * Whether JSON begins with an object that has a list of features.
 *
 * @param isGuess Whether nobody has said that it is GeoJSON. It has to look like it then, and an `_id` marks a document that was exported.
 */
export function beginsWithFeatures(head: Uint8Array, isGuess: boolean): boolean {
  const decoder = new TextDecoder();
  if (!decoder.decode(head).trimStart().startsWith("{")) return false;
  const scanner = new Scanner();
  for (let at = head.indexOf(OPEN_OBJECT); at < head.length; at++) {
    const place = scanner.step(head[at]!);
    if (place === "end") return false;
    if (place !== "opening") continue;
    if (!isGuess) return true;
    if (/"_id"\s*:/.test(scanner.outside)) return false;
    if (/"type"\s*:\s*"FeatureCollection"/.test(scanner.outside)) return true;
    // Programs that sort names write the type last, which may be behind a long geometry.
    const features = decoder.decode(head.subarray(at + 1));
    return (
      /"coordinates"\s*:/.test(features) &&
      /^\s*\{\s*"(?:geometry|bbox)"|"type"\s*:\s*"Feature"/.test(features)
    );
  }
  return false;
}

/**
 * The features of one or more FeatureCollections as one list of JSON, each on the line that it had. Memory: a chunk.
 *
 * @throws {TransferFailure} if coordinates are not longitudes and latitudes, or a value has no features.
 */
export async function* listOfFeatures(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const scanner = new Scanner();
  let hasFeatures = false;
  yield Uint8Array.of(OPEN_LIST);
  for await (const chunk of withoutMark(chunks)) {
    const kept = new Uint8Array(chunk.length);
    let length = 0;
    for (const byte of chunk) {
      const place = scanner.step(byte);
      if (place === "features" || byte === NEWLINE) kept[length++] = byte;
      if (place !== "opening" && place !== "end") continue;
      checkSystem(scanner.outside);
      if (place === "end" && !hasFeatures) {
        const what = "the FeatureCollection is followed by a JSON value that has no features";
        throw new TransferFailure(`${what}; pass --format json to store each value as a document`);
      }
      hasFeatures = place === "opening";
    }
    yield kept.subarray(0, length);
  }
  if (scanner.isBetweenValues) yield Uint8Array.of(CLOSE_LIST);
}

function checkSystem(outside: string): void {
  const [, system] =
    /"crs"\s*:\s*\{[^]*?"(?:name|code|href)"\s*:\s*"?([^",}]+)/.exec(outside) ?? [];
  if (system === undefined || DEGREES.test(system)) return;
  throw new TransferFailure(
    `the coordinates use the reference system ${JSON.stringify(system.trim())}, ` +
      "but geospatial queries need longitudes and latitudes\n" +
      "  convert the file, for example with ogr2ogr -t_srs EPSG:4326 new.geojson old.geojson",
  );
}

/** Where a byte is: "opening" is the bracket before the features, and "end" the brace that closes their collection. */
type Place = "outside" | "opening" | "features" | "end";

class Scanner {
  /** The text of the current value without its features, a character for each byte. */
  outside = "";
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  #isInFeatures = false;

  get isBetweenValues(): boolean {
    return this.#depth === 0;
  }

  step(byte: number): Place {
    const before = this.#depth;
    this.#follow(byte);
    if (this.#isInFeatures && this.#depth > 1) return "features";
    this.#isInFeatures =
      before === 1 &&
      this.#depth === 2 &&
      byte === OPEN_LIST &&
      /"features"\s*:\s*$/.test(this.outside.slice(-100));
    if (before === 0) this.outside = "";
    if (this.outside.length > OUTSIDE_CHARACTERS_MAX)
      this.outside = this.outside.slice(-OUTSIDE_CHARACTERS_MAX / 2);
    this.outside += String.fromCharCode(byte);
    if (this.#isInFeatures) return "opening";
    return before === 1 && this.#depth === 0 ? "end" : "outside";
  }

  #follow(byte: number): void {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (this.#isInString) {
      this.#isEscaped = byte === BACKSLASH;
      this.#isInString = byte !== QUOTE && byte !== NEWLINE; // as in split-json.ts, a line ends a string that lacks its quote
    } else if (byte === QUOTE) this.#isInString = true;
    else if (byte === OPEN_LIST || byte === OPEN_OBJECT) this.#depth++;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) this.#depth--;
  }
}

/** A feature whose properties are members such as `properties.name`, as `--type` and `--rename` call them. */
export function spreadProperties(feature: AnyDocument): AnyDocument {
  return documentOf(
    entriesOf(feature).flatMap(([name, value]): [string, DocumentValue][] => {
      const inner = name === "properties" && isDocument(value) ? entriesOf(value) : [];
      return inner.length === 0
        ? [[name, value]]
        : inner.map(([key, each]) => [PROPERTY + key, each]);
    }),
  );
}

/** Undoes `spreadProperties`. */
export function gatherProperties(spread: object): AnyDocument {
  const members = entriesOf(spread as AnyDocument);
  const properties = members.filter(([name]) => name.startsWith(PROPERTY));
  const gathered = documentOf(
    properties.map(([name, value]) => [name.slice(PROPERTY.length), value]),
  );
  return documentOf(
    members.flatMap(([name, value]): [string, DocumentValue][] => {
      if (name === properties[0]?.[0]) return [["properties", gathered]];
      const isGathered =
        name.startsWith(PROPERTY) || (name === "properties" && properties.length > 0);
      return isGathered ? [] : [[name, value]];
    }),
  );
}

/** What stands before and behind the features of an export. */
export const FEATURES_BEFORE = '{"type":"FeatureCollection","features":[\n';
export const FEATURES_AFTER = "\n]}\n";

/**
 * A feature stays as it is. Of another document, the first member that is a geometry becomes that, and the others properties.
 *
 * @param onLoss Is told of such a document, which an import would not get back.
 */
export function featureOf(document: object, onLoss: (text: string) => void): object {
  const own = document as AnyDocument;
  if (memberOf(own, "type") === "Feature" && memberOf(own, "geometry") !== undefined) return own;
  onLoss(
    "a document is written as a feature with its _id and other fields under properties, " +
      "so an import would store it as a new document; JSON Lines preserves it",
  );
  const members = entriesOf(own);
  const place = members.find(([, value]) => {
    const type = isDocument(value) && memberOf(value, "type");
    return typeof type === "string" && GEOMETRY.test(type);
  });
  const properties = documentOf(members.filter((member) => member !== place));
  return { type: "Feature", geometry: place?.[1] ?? null, properties };
}
