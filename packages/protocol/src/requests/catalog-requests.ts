/** The requests that create, list, change, rename and drop collections, and that list and drop databases. */
import {
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  decodeExact,
  encodeDocument,
  toPlain,
} from "@kvs/codec/internal";
import { type AnswerFormat, FLAG, TEXT } from "./answer-formats.ts";
import { Encoded } from "../data/encoded.ts";
import { KnownOptions, type OptionNames } from "../base/known-options.ts";
import { QUERY_DEPTH_MAX } from "../base/limits.ts";
import { checkMember } from "./query-document.ts";
import type { CollationOptions } from "../data/query-spelling.ts";
import { readValue, writeTextIfAny } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import type { Declaration, ValidationOptions } from "./schema-rules.ts";
import { SHOWS_DOCUMENTS, WITHOUT_ROLES } from "./targets.ts";
import type { DocumentRules } from "../data/document-rules.ts";

/** A filter that a collection's documents must match, and how strictly it is enforced. */
export interface ValidatorOptions extends Pick<ValidationOptions, "validationAction"> {
  /** A filter that every written document must match. `{}` accepts everything. */
  readonly validator?: object;
  /**
   * Which writes the validator checks, as for a schema. `off` keeps the validator but checks
   * nothing.
   */
  readonly validationLevel?: "strict" | "moderate" | "off";
}

export interface CreateCollectionOptions extends ValidatorOptions {
  /**
   * The default collation, which decides how queries, updates, new indexes and ids compare strings.
   * It cannot be changed later.
   */
  readonly collation?: CollationOptions;
  /**
   * Makes queries without a sort return documents in insertion order instead of by `_id`. It cannot
   * be changed later. Default: false.
   */
  readonly insertionOrder?: boolean;
  /**
   * Makes a capped collection, in which an insert evicts the oldest documents beyond `size` and
   * `max`. It implies `insertionOrder`. Default: false.
   */
  readonly capped?: boolean;
  /** The maximum total size of a capped collection's documents, in bytes of BSON. */
  readonly size?: number;
  /** The maximum number of documents in a capped collection. Default: no limit. */
  readonly max?: number;
  /**
   * Makes a time series, whose documents are points that are stored compressed, by series and time.
   */
  readonly timeseries?: TimeSeriesOptions;
  /** Deletes each point of a time series this many seconds after its time. Default: never. */
  readonly expireAfterSeconds?: number;
}

export interface TimeSeriesOptions {
  /** The top-level field that holds a `Date` in every point. */
  readonly timeField: string;
  /** The top-level field whose value names the series of a point, such as its sensor. */
  readonly metaField?: string;
  /** The approximate interval between two points of one series. Default: `seconds`. */
  readonly granularity?: "seconds" | "minutes" | "hours";
  /** The longest time that a bucket covers. Use it instead of `granularity`. */
  readonly bucketMaxSpanSeconds?: number;
  /** Accompanies `bucketMaxSpanSeconds` as in MongoDB, and must equal it. */
  readonly bucketRoundingSeconds?: number;
}

/** What makes a collection a view. The gateway for MongoDB sets them, checks them, and reads through them. */
export interface ViewOptions {
  /** A collection or view of the same database. */
  readonly viewOn?: string;
  readonly pipeline?: readonly object[];
}

/** Options of MongoDB that have no effect. The gateway sets them, and lists them again. */
export interface ListedOptions {
  /** Change streams always have both images. */
  readonly changeStreamPreAndPostImages?: { readonly enabled: boolean } | undefined;
  readonly storageEngine?: object | undefined;
  readonly indexOptionDefaults?: object | undefined;
}

/** The collection options that only the MongoDB gateway sets. */
export interface GatewayCollectionOptions extends ViewOptions, ListedOptions {
  /**
   * The name under which the gateway lists the `_id` index as a clustered index. Every collection
   * is stored in `_id` order, with or without this option.
   */
  readonly clusteredName?: string;
  /** The UUID that the collection had in the MongoDB from which it was restored, as 32 hexadecimal digits. */
  readonly uuid?: string;
}

/** The changes for `db.changeCollection`. Omitted options keep their values. */
export interface CollectionChanges
  extends ValidatorOptions, Pick<CreateCollectionOptions, "size" | "max"> {
  /** How many seconds a time series keeps its points. `off` keeps them forever. */
  readonly expireAfterSeconds?: number | "off";
  /**
   * Changes the granularity of a time series, as in MongoDB. The buckets keep the span that the
   * collection was created with.
   */
  readonly timeseries?: Omit<TimeSeriesOptions, "timeField" | "metaField">;
  /** Selects an index by `name` or `keyPattern`, and sets its `expireAfterSeconds` or `hidden`. */
  readonly index?: {
    readonly name?: string;
    readonly keyPattern?: object;
    readonly expireAfterSeconds?: number;
    readonly hidden?: boolean;
  };
}

export interface RenameOptions {
  /** Drops a collection that has the new name, in the same commit. Default: false. */
  readonly dropTarget?: boolean;
}

/** A collection, as `db.collections` lists it. */
export interface CollectionDescription {
  readonly name: string;
  /** An id that is unique within the store, and survives renames. */
  readonly id: number;
  /** The options that were set. The collation omits settings that have their default value. */
  readonly options: Omit<CreateCollectionOptions, "collation"> &
    GatewayCollectionOptions & { readonly collation?: object };
  /** Set if `migrate` manages the collection's schema. It names the revision of the definition. */
  readonly declared?: Declaration;
  /** The collection's access rules, if it has any. */
  readonly rules?: DocumentRules;
  /** The collection's sizes, if the request asked for them and the caller may see them. */
  readonly sizes?: CollectionSizes | undefined;
}

/**
 * The sizes of a collection. They count the bytes of keys and values before compression, and
 * exclude free space in pages.
 */
export interface CollectionSizes {
  readonly documentCount: number;
  readonly documentBytes: number;
  /**
   * The size of each index, by name. The first entry is `_id_`, which counts the keys under which
   * the documents are stored. A view has no entries.
   */
  readonly indexBytes: ReadonlyMap<string, number>;
}

export type CatalogRequest =
  | {
      readonly type: "createCollection";
      readonly collection: string;
      /** What `encodeCreateOptions` gives. */
      readonly options: Encoded | undefined;
    }
  // With a `name`, the list has that collection or is empty.
  | {
      readonly type: "collections";
      readonly name?: string | undefined;
      /** Asks for `CollectionDescription.sizes`. */
      readonly hasSizes?: boolean | undefined;
    }
  | {
      readonly type: "renameCollection";
      readonly collection: string;
      /** The new name, in the same database. */
      readonly to: string;
      readonly dropTarget: boolean;
    }
  // `changes` is what `encodeChanges` gives.
  | { readonly type: "changeCollection"; readonly collection: string; readonly changes: Encoded }
  | { readonly type: "drop"; readonly collection: string }
  | { readonly type: "dropDatabase" }
  | { readonly type: "databases" };

export interface CatalogAnswers {
  /** `same` and `different`: it was there, with these or with other options, and nothing has changed. */
  readonly createCollection: "created" | "same" | "different";
  /** Sorted by name. The options are exact values. */
  readonly collections: readonly CollectionDescription[];
  /** Always true. The errors `COLLECTION_NOT_FOUND` and `COLLECTION_EXISTS` tell why not. */
  readonly renameCollection: boolean;
  /** Whether something differed. */
  readonly changeCollection: boolean;
  /** Whether the collection was there. */
  readonly drop: boolean;
  /** Whether there was a collection or a key. */
  readonly dropDatabase: boolean;
  /** The names of those with a collection or a key, sorted. */
  readonly databases: readonly string[];
}

/** Twice what a schema may take, so that the database can name that limit. */
const OPTIONS_LIMITS: DocumentLimits = { depthMax: QUERY_DEPTH_MAX, maxBytes: 256 << 10 };
/** Of a list: half a million collections without options. */
const LIST_LIMITS: DocumentLimits = { depthMax: QUERY_DEPTH_MAX + 2, maxBytes: 48 << 20 };

const VALIDATOR = { validator: true, validationLevel: true, validationAction: true } as const;
const LIMITS = { size: true, max: true, timeseries: true, expireAfterSeconds: true } as const;
const LAYOUT = { insertionOrder: true, capped: true, ...LIMITS } as const;
const VIEW = { viewOn: true, pipeline: true } as const;

export const CREATE_OPTION_NAMES: OptionNames<CreateCollectionOptions> = {
  ...VALIDATOR,
  ...LAYOUT,
  collation: true,
};
const CREATE_OPTIONS: KnownOptions<CreateCollectionOptions> = new KnownOptions(
  "createCollection",
  CREATE_OPTION_NAMES,
);
const CHANGE_OPTIONS: KnownOptions<CollectionChanges> = new KnownOptions("changeCollection", {
  ...VALIDATOR,
  ...LIMITS,
  index: true,
});

/** What the requests `createCollection`, `changeCollection` and `declare` take. */
export const CATALOG_OPTIONS: {
  readonly create: KnownOptions<CreateCollectionOptions & GatewayCollectionOptions>;
  readonly change: KnownOptions<
    CollectionChanges & ViewOptions & Pick<ListedOptions, "changeStreamPreAndPostImages">
  >;
  readonly declare: KnownOptions<ValidatorOptions>;
} = {
  create: new KnownOptions("createCollection", {
    ...VALIDATOR,
    ...VIEW,
    ...LAYOUT,
    collation: true,
    clusteredName: true,
    uuid: true,
    changeStreamPreAndPostImages: true,
    storageEngine: true,
    indexOptionDefaults: true,
  }),
  change: new KnownOptions("changeCollection", {
    ...VALIDATOR,
    ...VIEW,
    ...LIMITS,
    index: true,
    changeStreamPreAndPostImages: true,
  }),
  declare: new KnownOptions("declare", VALIDATOR),
};

export const RENAME_OPTIONS: KnownOptions<RenameOptions> = new KnownOptions("renameCollection", {
  dropTarget: true,
});

/** `undefined` if there are none. The database checks their content. @throws {KvsError} `BAD_OPTION`, `QUERY_…`, `CODEC_…`. */
export function encodeCreateOptions(
  given: CreateCollectionOptions | undefined,
): Encoded | undefined {
  const options = CREATE_OPTIONS.read(given);
  return Object.values(options).some((each) => each !== undefined)
    ? encodeCatalogOptions(options)
    : undefined;
}

/** @throws {KvsError} as `encodeCreateOptions`. */
export function encodeChanges(given: CollectionChanges): Encoded {
  return encodeCatalogOptions(CHANGE_OPTIONS.read(given));
}

/** Options or changes, with those of views. @throws {KvsError} `QUERY_…`, `CODEC_…`. */
export function encodeCatalogOptions(options: object): Encoded {
  for (const [name, member] of Object.entries(options)) checkMember(name, member);
  return new Encoded(encodeDocument(options as DocumentObject, OPTIONS_LIMITS));
}

/** The exact values of encoded options or changes. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function decodeOptions<T extends object>({ bytes }: Encoded, known: KnownOptions<T>): T {
  return known.read(decodeExact(bytes, OPTIONS_LIMITS) as T);
}

function listFormat<T>(restore: (item: T) => T = (item) => item): AnswerFormat<readonly T[]> {
  return {
    type: "value",
    fields: 1,
    write: (frame, list) => frame.document(list as DocumentValue, LIST_LIMITS),
    read: (reader) => (decodeExact(reader.bytes(), LIST_LIMITS) as T[]).map(restore),
  };
}

/** Restores the numbers and the map of `sizes`, which travel as a document. */
function withPlainSizes(collection: CollectionDescription): CollectionDescription {
  if (collection.sizes === undefined) return collection;
  const sizes = toPlain(collection.sizes as unknown as DocumentValue) as unknown as CollectionSizes;
  const indexBytes = new Map(Object.entries(sizes.indexBytes));
  return { ...collection, sizes: { ...sizes, indexBytes } };
}

/** An audit rule for writes also asks for the administration that removes documents. */
const AUDITED_AS_WRITE = { scope: "collection", access: "write", checkedBy: ["audit"] } as const;

export const CATALOG_ROWS: RequestRows<{
  createCollection: 80;
  collections: 81;
  renameCollection: 82;
  changeCollection: 83;
  drop: 27;
  dropDatabase: 84;
  databases: 85;
}> = {
  createCollection: {
    code: 80,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write", // an insert makes one, too
    scope: "database",
    targets: [
      { scope: "collection", operation: "insert" },
      // Whoever may remove a validator may set one.
      {
        scope: "collection",
        operation: "createWithOptions",
        or: ["changeCollection"],
        when: ({ options }) => options !== undefined,
      },
    ],
    audit: {
      values: ({ options }) => ({ options }),
      result: (answer) => unlessChanged(answer === "created"),
    },
    onRepeat: { isProof: (answer) => answer === "created", answer: { always: "created" } },
    fields: 2,
    write(frame, { collection, options }) {
      frame.text(collection);
      frame.bytesIfAny(options?.bytes);
    },
    read(reader) {
      const [collection, bytes] = [reader.text(), reader.bytesIfAny()];
      return { type: "createCollection", collection, options: bytes && new Encoded(bytes) };
    },
    answer: TEXT as unknown as AnswerFormat<CatalogAnswers["createCollection"]>,
  },
  collections: {
    code: 81,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [
      { scope: "anyPart", checkedBy: WITHOUT_ROLES },
      // Whoever may list the indexes of a collection, or count its documents, may ask for it by name.
      {
        scope: "anyPart",
        operation: "stats",
        or: ["indexes"],
        collections: ({ name }) => [name],
        when: ({ name, hasSizes }) => name === undefined || hasSizes !== true,
        checkedBy: ["roles"],
      },
      {
        scope: "collection",
        operation: "count",
        or: ["stats"],
        collections: ({ name }) => [name],
        when: ({ name, hasSizes }) => name !== undefined && hasSizes === true,
        checkedBy: ["roles"],
      },
    ],
    fields: 2,
    write(frame, { name, hasSizes }) {
      writeTextIfAny(frame, name);
      if (hasSizes === undefined) frame.nil();
      else frame.bool(hasSizes);
    },
    read: (reader) => ({
      type: "collections",
      name: reader.textIfAny(),
      hasSizes: reader.boolIfAny(),
    }),
    answer: listFormat(withPlainSizes),
  },
  renameCollection: {
    code: 82,
    forTenants: "always",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [
      { scope: "collection" },
      // Under the new name, others may read the documents.
      SHOWS_DOCUMENTS,
      { scope: "collection", collections: newName },
      { ...SHOWS_DOCUMENTS, collections: newName, refusedAs: "renameCollection" },
      {
        scope: "collection",
        operation: "drop",
        collections: newName,
        when: ({ dropTarget }) => dropTarget,
        checkedBy: ["roles"],
      },
      { ...AUDITED_AS_WRITE, collections: ({ collection, to }) => [collection, to] },
    ],
    audit: { facts: ({ to, dropTarget }) => ({ to, dropTarget: dropTarget || undefined }) },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 3,
    write(frame, { collection, to, dropTarget }) {
      frame.text(collection);
      frame.text(to);
      frame.bool(dropTarget);
    },
    read: (reader) => ({
      type: "renameCollection",
      collection: reader.text(),
      to: reader.text(),
      dropTarget: reader.bool(),
    }),
    answer: FLAG,
  },
  changeCollection: {
    code: 83,
    forTenants: "belowQuota",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [{ scope: "collection" }],
    audit: { values: ({ changes }) => ({ changes }), result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 2,
    write(frame, { collection, changes }) {
      frame.text(collection);
      frame.bytes(changes.bytes);
    },
    read: (reader) => ({
      type: "changeCollection",
      collection: reader.text(),
      changes: readValue(reader),
    }),
    answer: FLAG,
  },
  drop: {
    code: 27,
    forTenants: "always",
    isWrite: true,
    access: "admin",
    scope: "data",
    targets: [{ scope: "collection" }, AUDITED_AS_WRITE],
    audit: { result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "drop", collection: reader.text() }),
    answer: FLAG,
  },
  dropDatabase: {
    code: 84,
    forTenants: "always",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [
      { scope: "database", hasAllCollections: true },
      { ...AUDITED_AS_WRITE, scope: "database", hasAllCollections: true },
    ],
    audit: { result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    seesAllKeys: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "dropDatabase" }),
    answer: FLAG,
  },
  databases: {
    code: 85,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "anyDatabase", operation: "stats" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "databases" }),
    answer: listFormat(),
  },
};

function newName({ to }: { readonly to: string }): readonly string[] {
  return [to];
}
