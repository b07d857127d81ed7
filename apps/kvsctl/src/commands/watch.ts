/**
 * Prints commits as they happen.
 *
 * 1. A commit is printed whole, and its token is saved only once the output has taken it. After a kill, a run that resumes
 *    may therefore repeat commits, and skips none.
 * 2. After a lost connection the feed goes on from its token, for as long as it takes.
 */
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { toJson } from "@kvs/codec/internal";
import { KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import type { ChangeFeed, Commit, Database, DatabaseChange } from "@kvs/protocol";
import {
  CUT_OFF_CODES,
  CommandFailure,
  EXIT_INTERRUPTED,
  type Invocation,
  callersPath,
  noteIfMissing,
  requireName,
  unreadable,
} from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { parseObject } from "../json-arguments.ts";
import type { JsonFlags, Output } from "../output.ts";
import { intoFile } from "./export.ts";

/** How often the feed's position is looked at. It also advances while no commit matches. */
const LOOK_MS = 250;
const RETRY_MS = 1000;
const AWAY_CODES = [...CUT_OFF_CODES, "CONNECTION_FAILED", "DEADLINE_EXCEEDED"] as const;

export interface WatchFlags extends JsonFlags {
  readonly from?: string;
  readonly tokenFile?: string;
  readonly snapshot?: boolean;
  /** Whether to wait for commits to come. */
  readonly follow: boolean;
  readonly limit?: number;
}

export async function watch(
  invocation: Invocation,
  target: { readonly collection: string | undefined; readonly filter: string | undefined },
  flags: WatchFlags,
): Promise<void> {
  const { collection } = target;
  if (collection !== undefined) requireName(collection);
  const filter =
    target.filter === undefined
      ? undefined
      : parseObject(target.filter, 'a filter such as {"state":"paid"}');
  const from = flags.from ?? (await savedToken(flags.tokenFile));
  const snapshot = flags.snapshot === true && from === undefined;
  if (snapshot && collection === undefined)
    throw new CommandFailure("--snapshot needs a collection");
  await withSource(invocation, async (database, folder) => {
    const follows = flags.follow && (folder === undefined || folder.isShared);
    if (!follows) requireStart(flags);
    const open = (options: object): ChangeFeed<DatabaseChange> =>
      collection === undefined
        ? database.watch(options)
        : database.collection<Record<string, unknown>>(collection).watch(filter, options);
    if (collection !== undefined) await noteIfMissing(database, collection);
    const position = from ?? (snapshot ? undefined : await open({}).token());
    const end = follows ? undefined : await open({}).token();
    const feed = open({ from: position, snapshot });
    if (follows) sayStart(database, collection, position);
    await new Watcher(invocation.output, feed, flags, { position, end }).run();
  });
}

function requireStart({ from, tokenFile, snapshot }: WatchFlags): void {
  if ((from ?? tokenFile ?? snapshot) !== undefined) return;
  const problem =
    "with --no-follow, or in a folder that no running application shares, watch prints only past commits";
  throw new CommandFailure(`${problem}; specify where to start with --from TOKEN`);
}

function sayStart({ name }: Database, collection: string | undefined, from: string | undefined) {
  const place = collection === undefined ? name : `${name}.${collection}`;
  process.stderr.write(`kvsctl: watching ${place} from ${from ?? "a snapshot"}\n`);
}

/** A file that does not exist yet holds no token. */
async function savedToken(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const text = await readFile(callersPath(file), "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOENT") throw unreadable(file, error);
  });
  return text?.trim() || undefined;
}

class Watcher {
  readonly #output: Output;
  readonly #feed: ChangeFeed<DatabaseChange>;
  readonly #flags: WatchFlags;
  /** The token at which a feed that does not follow ends. */
  readonly #end: string | undefined;
  readonly #ending = new AbortController();
  /** Everything up to this token has been printed. `undefined` until a snapshot has been. */
  #position: string | undefined;
  #saved: string | undefined;
  #isPrinting = false;
  #wasConnected = true;
  #count = 0;

  constructor(
    output: Output,
    feed: ChangeFeed<DatabaseChange>,
    flags: WatchFlags,
    { position, end }: { readonly position: string | undefined; readonly end: string | undefined },
  ) {
    this.#output = output;
    this.#feed = feed;
    this.#flags = flags;
    this.#position = position;
    this.#end = end;
  }

  async run(): Promise<void> {
    let isInterrupted = false;
    const interrupt = (signal: NodeJS.Signals): void => {
      isInterrupted = true;
      if (signal === "SIGINT") process.exitCode = EXIT_INTERRUPTED;
      this.#stop();
    };
    process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
    try {
      await this.#save(); // a file that cannot be written is noticed before the first commit
      if (this.#flags.limit === 0) return;
      const parts = [this.#print(), this.#keepPosition()];
      const results = await Promise.allSettled(parts.map((p) => p.finally(() => this.#stop())));
      await this.#save();
      for (const result of results) if (result.status === "rejected") throw result.reason;
    } finally {
      process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
    }
    if (isInterrupted && this.#position !== undefined && this.#flags.tokenFile === undefined)
      process.stderr.write(`kvsctl: stopped; resume with --from ${this.#position}\n`);
  }

  /** The feed itself waits out an outage, except during its snapshot. */
  async #print(): Promise<void> {
    for (let isAway = false; !this.#ending.signal.aborted;) {
      try {
        for await (const commit of this.#feed) {
          isAway = false;
          this.#isPrinting = true;
          await this.#printCommit(commit);
          this.#position = commit.token;
          this.#isPrinting = false;
          if (++this.#count === this.#flags.limit || this.#isAtEnd()) return;
        }
        return;
      } catch (error) {
        if (isKvsError(error, "HISTORY_LOST")) throw historyLost(error);
        if (!isKvsError(error, ...AWAY_CODES) || this.#end !== undefined) throw error;
        if (!isAway) process.stderr.write(`kvsctl: ${withoutCode(error)}; trying again\n`);
        isAway = true;
        await this.#pause(RETRY_MS);
      }
    }
  }

  async #printCommit(commit: Commit<DatabaseChange>): Promise<void> {
    const output = this.#output;
    const { extendedJson } = this.#flags;
    if (output.isTerminal && !output.isJson && extendedJson === undefined) {
      for (const change of commit.changes)
        await output.line(`${commit.version}  ${textOf(change)}`);
    } else await output.value(commit, extendedJson);
    await output.flush();
  }

  /** Follows the feed past commits that do not match, so that a saved token does not fall out of the change log. */
  async #keepPosition(): Promise<void> {
    while (!this.#ending.signal.aborted) {
      if (this.#position !== undefined && !this.#isPrinting) {
        const token = await this.#feed.token();
        if (!this.#isPrinting && token > this.#position) this.#position = token;
      }
      await this.#save();
      if (this.#isAtEnd()) return;
      this.#reportOutage();
      await this.#pause(LOOK_MS);
    }
  }

  /** Reports the beginning of an outage, which is an error for a feed that does not follow. */
  #reportOutage(): void {
    const isNew = this.#wasConnected && !this.#feed.isConnected;
    this.#wasConnected = this.#feed.isConnected;
    if (!isNew) return;
    const message = "the server does not respond";
    if (this.#end !== undefined)
      throw new KvsError("CONNECTION_LOST", message, { outcome: "none" });
    process.stderr.write(`kvsctl: ${message}; trying again\n`);
  }

  #isAtEnd(): boolean {
    return this.#end !== undefined && this.#position !== undefined && this.#position >= this.#end;
  }

  async #save(): Promise<void> {
    const [file, token] = [this.#flags.tokenFile, this.#position];
    if (file === undefined || token === this.#saved) return;
    await intoFile(file, (stream) => Promise.resolve(stream.write(`${token}\n`)));
    this.#saved = token;
  }

  #pause(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#ending.signal }).catch(() => undefined);
  }

  #stop(): void {
    this.#ending.abort();
    void this.#feed.close();
  }
}

function textOf(change: DatabaseChange): string {
  const place =
    "key" in change ? `key ${toJson(change.key)}` : "collection" in change && change.collection;
  const parts = [change.type, place];
  if ("value" in change) parts.push(toJson(change.value));
  else if ("id" in change) parts.push(toJson({ _id: change.id }));
  else if ("to" in change) parts.push(`to ${change.to}`);
  return parts.filter((part) => part !== false).join("  ");
}

function historyLost(error: Error & { readonly details: Record<string, unknown> }): CommandFailure {
  const oldest = error.details["oldestToken"];
  const way =
    typeof oldest === "string" ? `--from ${oldest} starts at the oldest available commit; ` : "";
  const problem = "the change log does not reach back to this token (HISTORY_LOST)";
  return new CommandFailure(
    `${problem}\n  ${way}to keep changes longer, use kvsctl change-log set`,
    {
      cause: error,
    },
  );
}
