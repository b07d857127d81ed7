/** The feed of `db.kv.watch`: the changes of one key or of a prefix, which the database selects. */
import { type Key, decodeDocument, decodeKey, encodeKey } from "@kvs/codec";
import { badArgument, checkInteger } from "../base/arguments.ts";
import { KnownOptions } from "../base/known-options.ts";
import { protocolError } from "../base/protocol-error.ts";
import type { Executor } from "../executors/executor.ts";
import type { RawChange } from "../requests/change-requests.ts";
import {
  type ChangeFeed,
  type Commit,
  CommitFeed,
  type FeedReaders,
  type FeedSubject,
  type WatchOptions,
} from "./change-feed.ts";
import { keyBounds } from "./key-bounds.ts";
import type { KeyRangeOptions, KeyValue } from "./key-value.ts";

export interface KeyWatchOptions extends Pick<WatchOptions, "signal"> {
  /** Selects this key alone. Default: all keys. */
  readonly key?: Key;
  /** Selects keys that begin with this string or these array elements. Default: all keys. */
  readonly prefix?: Key;
  /**
   * Starts after the commit with this token or version. Default: the moment when the feed starts.
   *
   * If the change log does not reach back to a version, the feed of a `key` starts with the key's
   * current state, unless the key still has that version; 0 stands for a missing key. Any other
   * feed throws `HISTORY_LOST`.
   */
  readonly from?: string | number | undefined;
  /**
   * Starts with one commit that puts all selected keys. It cannot be combined with `from`. Default:
   * false.
   */
  readonly snapshot?: boolean | undefined;
  /** Delivers a new snapshot in place of `HISTORY_LOST`. It needs `snapshot`. Default: false. */
  readonly startOver?: boolean | undefined;
}

/** A change to a key. A key that expires is deleted soon afterwards. */
export type KeyChange<V> =
  | {
      readonly type: "put";
      readonly key: Key;
      readonly value: V;
      /** The version of the value, which you can pass as `ifVersion`. */
      readonly version: number;
    }
  | { readonly type: "delete"; readonly key: Key };

const OPTIONS: KnownOptions<KeyWatchOptions> = new KnownOptions("watch", {
  key: { ifUndefined: "omit it to watch all keys" },
  prefix: { ifUndefined: "omit it to watch all keys" },
  from: true,
  snapshot: true,
  startOver: true,
  signal: true,
});

/** Implements `KeyValue.watch`. @throws {KvsError} `BAD_OPTION`; as `encodeKey`. */
export function watchKeys<V>(
  executor: Executor,
  kv: Pick<KeyValue, "scan">,
  options: KeyWatchOptions | undefined,
  readers: FeedReaders,
): ChangeFeed<KeyChange<V>> {
  if (Array.isArray(options) || typeof options === "string")
    throw badArgument("options", "watch takes an object of options, such as {key} or {prefix}");
  const given = OPTIONS.read(options);
  const { key, prefix, from } = given;
  if (key !== undefined && prefix !== undefined)
    throw badArgument("prefix", 'the options "key" and "prefix" of watch cannot be combined');
  if (typeof from === "number") checkInteger("from", from, 0);
  const selection = selectionOf(key, prefix);
  const range = keyBounds(selection);
  const subject: FeedSubject<KeyChange<V>> = {
    name: `keys ${range.from?.join()} ${range.to?.join()}`,
    request: (fields, afterVersion) => ({ type: "watchKeys", range, afterVersion, ...fields }),
    changeOf,
    async *current() {
      for await (const entry of kv.scan<V>({ ...selection, consistency: "linearizable" }))
        yield { type: "put", ...entry };
    },
    inSnapshot: (change) => [
      encodeKey(change.key).join(),
      change.type === "put" ? change : undefined,
    ],
    async catchUp(version, takeSnapshot) {
      if (key === undefined) throw versionLost(version);
      return changeSince(selection.gte!, version, await takeSnapshot());
    },
  };
  return new CommitFeed(executor, subject, given, readers);
}

/** The range holds copies, because the caller may change an array before the feed reads its snapshot. */
function selectionOf(key: Key | undefined, prefix: Key | undefined): KeyRangeOptions {
  if (key === undefined)
    return prefix === undefined ? {} : { prefix: decodeKey(encodeKey(prefix)) };
  const copy = decodeKey(encodeKey(key));
  return { gte: copy, lte: copy };
}

function changeOf<V>({ key: bytes, value, version }: RawChange): KeyChange<V> {
  const key = decodeKey(bytes!);
  if (value === undefined) return { type: "delete", key };
  return { type: "put", key, value: decodeDocument(value) as V, version };
}

/** Reduces the snapshot of one key to what a reader who has seen `version` still needs. */
function changeSince<V>(
  key: Key,
  version: number,
  snapshot: Commit<KeyChange<V>>,
): Commit<KeyChange<V>> {
  const [current = { type: "delete", key } as const] = snapshot.changes;
  const isKnown = version === (current.type === "put" ? current.version : 0);
  return { ...snapshot, changes: isKnown ? [] : [current] };
}

function versionLost(version: number): Error {
  const message =
    `the change log does not reach back to version ${version}; ` +
    'use the option "snapshot" to read the keys and watch them from there';
  return protocolError("HISTORY_LOST", message);
}
