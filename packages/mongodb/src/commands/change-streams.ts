/**
 * `$changeStream`. The database makes the events and runs the pipeline; a cursor here is little more than a token.
 *
 * A stream that was opened on a follower stays open while no node leads, and gives empty batches. Any other fails then,
 * so that its driver resumes on the next leader.
 *
 * Source: change-streams.md of mongodb/specifications.
 */
import { Timestamp, entriesOf, isDocument, memberOf } from "@kvs/codec/internal";
import { CancelSource, type Clock, TurnBudget, isKvsError, quote, sleep } from "@kvs/env/internal";
import {
  type Batch,
  CHANGES_WAIT_MS,
  CURSOR_BATCH_DEFAULT,
  type FoundDocument,
  type RawChange,
  type RawChanges,
  type StreamOptions,
  type WatchRequest,
  encodeWatch,
  protocolError,
  readChanges,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { LEADER_LOOK_MS, versionOf } from "../sessions/cluster-times.ts";
import type { Cursors, Stream } from "./cursors.ts";
import { mongoError } from "./errors.ts";
import { Members, collectionOf, membersOf, batchSizeOf } from "./members.ts";
import { aggregationOf } from "./reads.ts";

/** As in MongoDB. */
const AWAIT_MS = 1000;
/** After so long without a leader a stream fails, and its driver resumes it: this node may be the one that is cut off. */
const LEADERLESS_MS_MAX = 10_000;
export const STARTS: readonly string[] = ["resumeAfter", "startAfter", "startAtOperationTime"];
const MEMBERS: ReadonlySet<string> = new Set([
  ...STARTS,
  "fullDocument",
  "fullDocumentBeforeChange",
  "allChangesForCluster",
  "showExpandedEvents",
]);

interface StreamDependencies {
  readonly cursors: Cursors;
  readonly clock: Clock;
  /** As `GatewayPort.noteStream`. */
  readonly noteStream: (isLogOff: boolean) => void;
}

/** @param stage The first of the pipeline, encoded. */
export async function changeStream(
  command: Command,
  scope: Scope,
  stage: Uint8Array,
  deps: StreamDependencies,
): Promise<Reply> {
  const { cursors } = deps;
  if (scope.isInTransaction) {
    const message = "$changeStream cannot be used in a transaction";
    throw mongoError("OperationNotSupportedInTransaction", message);
  }
  const outer = Members.within(stage, "pipeline").only(new Set(["$changeStream"]));
  const given = outer.document("$changeStream") ?? outer.missing("$changeStream");
  const options = Members.within(given, "$changeStream").only(MEMBERS);
  const request = await requestOf(command, options, deps);
  const collection = request.type === "watch" ? request.collection : undefined;
  const stream = new ChangeStream(deps, scope, request);
  const namespace = `${command.database}.${collection ?? "$cmd.aggregate"}`;
  const batchSize = batchSizeOf(membersOf(command));
  return cursors.start(command, scope, { namespace, batchSize, stream }, () => stream);
}

async function requestOf(
  command: Command,
  options: Members,
  { clock }: StreamDependencies,
): Promise<WatchRequest> {
  const { pipeline, ...rest } = await aggregationOf(command, TurnBudget.of(clock));
  const { from, fromVersion } = startOf(options);
  const images = ["whenAvailable", "required"];
  const stream: StreamOptions = {
    fullDocument: choice(options, "fullDocument", ["default", "updateLookup", ...images]),
    fullDocumentBeforeChange: choice(options, "fullDocumentBeforeChange", ["off", ...images]),
    fromVersion,
    startsAfter: options.stored("startAfter") !== undefined,
    isExpanded: options.flag("showExpandedEvents"),
  };
  const selection = encodeWatch({ ...rest, pipeline: pipeline.slice(1), stream });
  const fields = { from, waitMs: 0, itemsMax: 0, selection };
  const hasCollection = typeof membersOf(command).value(command.name) === "string";
  const isOfAdmin = command.database === "admin";
  if (options.flag("allChangesForCluster") === true) {
    if (isOfAdmin && !hasCollection) return { type: "watchAll", ...fields };
    throw mongoError(
      "InvalidOptions",
      "allChangesForCluster must be run against the admin database with {aggregate: 1}",
    );
  }
  if (isOfAdmin)
    throw mongoError(
      "InvalidNamespace",
      "a change stream on the admin database requires allChangesForCluster: true",
    );
  const collection = hasCollection ? collectionOf(command) : undefined;
  return { type: "watch", collection, withKeys: false, ...fields };
}

function startOf(options: Members): { readonly from?: string; readonly fromVersion?: number } {
  const [start, second] = STARTS.filter((name) => options.stored(name) !== undefined);
  if (second !== undefined)
    throw mongoError("Location40674", `a change stream cannot have both ${start} and ${second}`);
  if (start === undefined) return {};
  if (start !== "startAtOperationTime") return { from: tokenIn(options, start) };
  const time = options.value(start);
  if (time instanceof Timestamp) return { fromVersion: versionOf(time) };
  throw mongoError("TypeMismatch", "startAtOperationTime must be a timestamp");
}

/** @param allowed The default first. */
function choice(options: Members, name: string, allowed: readonly string[]): string {
  const text = options.text(name) ?? allowed[0]!;
  if (allowed.includes(text)) return text;
  throw mongoError(
    "BadValue",
    `${name} must be one of ${allowed.join(", ")}, but got ${quote(text)}`,
  );
}

function tokenIn(options: Members, name: string): string {
  const token = options.document(name) && options.value(name);
  const data = isDocument(token) && entriesOf(token).length === 1 && memberOf(token, "_data");
  if (typeof data === "string") return data;
  throw mongoError(
    "BadValue",
    `${name} is not a valid resume token; use the _id of a change event`,
  );
}

interface Step extends Pick<RawChanges, "changes" | "isEnd"> {
  readonly token: string | undefined;
}

function logStaysOff(): Error {
  const message =
    "the change log is off, and the primary has not turned it on for this secondary; " +
    'an administrator can call setChangeRetention with the mode "on"';
  return protocolError("CHANGES_OFF", message);
}

class ChangeStream implements Stream {
  readonly #clock: Clock;
  readonly #noteStream: StreamDependencies["noteStream"];
  readonly #scope: Scope;
  readonly #request: WatchRequest;
  readonly #closing = new CancelSource();
  #token: string | undefined;
  /** The rest of a step with fragments. Each gets a batch of its own, and reading the event again might look up another document. */
  #unsent: RawChange[] = [];
  /** The first batch does not wait. */
  #waitMs = 0;
  /** Since when its steps have found no leader. */
  #leaderlessSinceMs: number | undefined;

  constructor({ clock, noteStream }: StreamDependencies, scope: Scope, request: WatchRequest) {
    this.#noteStream = noteStream;
    this.#clock = clock;
    this.#scope = scope;
    this.#request = request;
    this.#token = request.from;
  }

  waitFor(waitMs: number = AWAIT_MS): void {
    this.#waitMs = waitMs;
  }

  get resumeToken(): Reply {
    return { _data: this.#token };
  }

  async next(count: number): Promise<Batch<FoundDocument>> {
    if (this.#unsent.length > 0) return this.#nextUnsent();
    const { isClosing } = this.#scope;
    const { signal } = this.#closing;
    const endMs = this.#clock.monotonicMs() + this.#waitMs;
    const itemsMax = Math.min(count, CURSOR_BATCH_DEFAULT);
    for (let leftMs = this.#waitMs; ;) {
      // A server that closes waits for the cursors that are being read, and this one has no end.
      if (isClosing?.() === true)
        throw protocolError("SHUTTING_DOWN", "the server is shutting down");
      const [from, waitMs] = [this.#token, Math.ceil(Math.min(leftMs, CHANGES_WAIT_MS))];
      const request = { ...this.#request, from, waitMs, itemsMax };
      const { changes, token, isEnd } = await this.#step(request);
      if (changes.some(({ type }) => type === "fragment")) {
        this.#unsent = [...changes];
        return this.#nextUnsent();
      }
      this.#token = token;
      leftMs = Math.max(0, endMs - this.#clock.monotonicMs());
      const isOver = leftMs === 0 && token !== undefined; // without a token the stream has not begun
      if (changes.length > 0 || isEnd || isOver || signal.aborted)
        return { items: changes.map(({ value }) => ({ data: value! })), isEnd };
    }
  }

  #nextUnsent(): Batch<FoundDocument> {
    const { token, value } = this.#unsent.shift()!;
    this.#token = token;
    const heldBytes = this.#unsent.reduce((bytes, each) => bytes + each.value!.length, 0);
    return { items: [{ data: value! }], isEnd: false, heldBytes };
  }

  async #step(request: WatchRequest): Promise<Step> {
    const { executor, context } = this.#scope;
    const { signal } = this.#closing;
    if (context.consistency === undefined) return readChanges(executor, request, signal);
    try {
      const step = await readChanges(executor, request, signal);
      this.#leaderlessSinceMs = undefined;
      this.#noteStream(false);
      return step;
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER")) throw error;
      return this.#stepWithoutLeader(request, error);
    }
  }

  /** No node leads, or the log is off, and only the leader can turn it on. This node's own data tell which. */
  async #stepWithoutLeader(request: WatchRequest, refusal: Error): Promise<Step> {
    const { executor, context } = this.#scope;
    const nowMs = this.#clock.monotonicMs();
    const isLate = nowMs - (this.#leaderlessSinceMs ??= nowMs) > LEADERLESS_MS_MAX;
    const start = { ...request, from: undefined, waitMs: 0 };
    let token = request.from;
    try {
      const here = await executor.execute(start, { consistency: context.consistency });
      if (isLate) throw refusal;
      token ??= here.token;
    } catch (error) {
      if (!isKvsError(error, "CHANGES_OFF")) throw error;
      if (isLate) throw logStaysOff();
      this.#noteStream(true);
    }
    await sleep(this.#clock, LEADER_LOOK_MS);
    return { changes: [], token, isEnd: false };
  }

  async close(): Promise<void> {
    this.#unsent = [];
    this.#closing.cancel();
  }
}
