/**
 * One `claimJobs`, as one write: queue-requests.ts has the rules.
 *
 * The round chooses its rows without locks, and leaves out those that are locked. It then locks the others and the worker's
 * document, and tests each again. So it never conflicts, and one open transaction does not stop a worker's heartbeat.
 */
import {
  type DocumentObject,
  compareBytes,
  decodeDocument,
  encodeDocument,
  isDate,
  toDate,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  type ClaimAnswer,
  type FoundDocument,
  JOBS_MAX,
  type JobResult,
  type RequestContext,
  type RequestOf,
  type WorkerDocument,
  claimsOf,
} from "@kvs/protocol/internal";
import { type Evaluation, UNORDERED } from "@kvs/txn/internal";
import type { StoredCollection } from "../../execution/collection-resolver.ts";
import type { DocumentRows } from "../../execution/document-rows.ts";
import { mutationsFor } from "../../execution/mutations-for.ts";
import { checkedIdKey } from "../../rows/document-id.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { decodeDocumentRow, rowKey, storedDocument } from "../../rows/rows.ts";
import type { DocumentChange } from "../../rows/write-parts.ts";
import {
  type JobMembers,
  type StoredJob,
  encodeJob,
  postponedRunAt,
  putAt,
  readJob,
} from "./job-rows.ts";

/** A round reads no further job once it has read so much. The worker sends the remaining results again. */
const ROUND_BYTES: number = 2 << 20;

type Claim = WorkerDocument["claims"][number];

export interface RoundParts {
  readonly rows: RowStore;
  readonly documents: DocumentRows;
  readonly collection: StoredCollection;
  /** A random number. It is the new heartbeat, and the round's claims count up from it. */
  readonly beat: number;
}

/** What an evaluation has decided so far. A write may be evaluated more than once. */
interface Draft {
  readonly changes: DocumentChange[];
  readonly claims: Claim[];
  readonly jobs: FoundDocument[];
  readBytes: number;
}

export class ClaimRound {
  readonly #parts: RoundParts;
  readonly #request: RequestOf<"claimJobs">;
  readonly #workerKey: Uint8Array;
  /** The results whose jobs the round locks, by their claims. */
  readonly #ending = new Map<number, { readonly key: Uint8Array; readonly result: JobResult }>();
  #draft = newDraft();

  constructor(parts: RoundParts, request: RequestOf<"claimJobs">) {
    this.#parts = parts;
    this.#request = request;
    this.#workerKey = rowKey(parts.collection.space, checkedIdKey(request.worker));
  }

  /** @param picked The row keys of jobs that were due a moment ago. */
  async run(picked: readonly Uint8Array[], context: RequestContext): Promise<ClaimAnswer> {
    const { rows, collection } = this.#parts;
    const results = new Map(this.#request.results.map((result) => [result.claim, result]));
    const worker = results.size === 0 ? undefined : await rows.read(this.#workerKey);
    for (const { job, claim } of claimsIn(worker?.value)) {
      const result = results.get(claim);
      if (result === undefined) continue;
      const key = rowKey(collection.space, checkedIdKey(job));
      if (!rows.transactions.isLocked(key)) this.#ending.set(claim, { key, result });
    }
    const free = picked.filter(
      (key) => !rows.transactions.isLocked(key) && compareBytes(key, this.#workerKey) !== 0,
    );
    const keys = [this.#workerKey, ...Array.from(this.#ending.values(), ({ key }) => key), ...free];
    const evaluate = (): Promise<Evaluation> => this.#evaluate(free);
    const version = await rows.write(keys, evaluate, context.write, UNORDERED, context);
    const { claims, jobs } = this.#draft;
    assert(version !== undefined || claims.length === 0, "a worker's claims are stored");
    return { hasWritten: version !== undefined, held: claims.map(({ claim }) => claim), jobs };
  }

  async #evaluate(picked: readonly Uint8Array[]): Promise<Evaluation> {
    const { rows, documents, collection, beat } = this.#parts;
    const [{ worker: id, ttlMs }, key] = [this.#request, this.#workerKey];
    const draft = (this.#draft = newDraft());
    const { changes, claims } = draft;
    const before = (await rows.readForWrite(key))?.value;
    for (const claim of claimsIn(before)) {
      const ending = this.#ending.get(claim.claim);
      if (ending === undefined || draft.readBytes >= ROUND_BYTES) claims.push(claim);
      else this.#end(await this.#read(ending.key), claim, ending.result);
    }
    for (const each of picked) {
      if (claims.length >= JOBS_MAX || draft.readBytes >= ROUND_BYTES) break;
      this.#claim(await this.#read(each));
    }
    if (claims.length > 0) {
      const worker: WorkerDocument = { _kvs: "worker", ttlMs, beat, claims };
      const encoded = encodeDocument(worker as unknown as DocumentObject);
      changes.push(putAt({ key, id, before }, encoded, documents));
    } else if (before !== undefined) changes.push({ type: "delete", key, before });
    return mutationsFor(documents.target(collection, true), changes);
  }

  async #read(key: Uint8Array): Promise<StoredJob | undefined> {
    const { rows } = this.#parts;
    await rows.budget.wait();
    const found = await rows.readForWrite(key);
    this.#draft.readBytes += found?.value.length ?? 0;
    return found && readJob(key, found.value);
  }

  #end(job: StoredJob | undefined, { claim, attempt }: Claim, result: JobResult): void {
    if (job?.members.claim !== claim || job.members.runAt !== undefined) return;
    const { delayMs, error = job.members.error } = result;
    const outcome = outcomeOf(result, attempt, job.members);
    const [{ key, before }, { dueAt }] = [job, job.members];
    const later = toDate(this.#now().getTime() + (delayMs ?? 0));
    const runAt = delayMs === undefined && isDate(dueAt) ? dueAt : later;
    if (outcome === "done") this.#draft.changes.push({ type: "delete", key, before });
    else if (outcome === "exhausted") this.#put(job, { attempt, failedAt: this.#now(), error });
    else {
      const counted = outcome === "retry" ? attempt : attempt - 1;
      this.#put(job, { attempt: counted, runAt, delayMs: delayMs ?? 0, error });
    }
  }

  #claim(job: StoredJob | undefined): void {
    if (job?.members.runAt === undefined) return;
    const [{ runAt, attempt: last, attempts, error }, now] = [job.members, this.#now()];
    if (isDate(runAt) && runAt > now) return;
    const later = postponedRunAt(job.members, this.#parts.rows);
    if (later !== undefined) {
      const delayMs = later.getTime() - now.getTime();
      return void this.#put(job, { attempt: last, runAt: later, delayMs, error });
    }
    const { claims, jobs } = this.#draft;
    const claim = this.#parts.beat + jobs.length;
    const attempt = typeof last === "number" ? last + 1 : 1;
    const row = this.#put(job, { attempt, claim, dueAt: runAt, startedAt: now, error });
    claims.push({ job: job.id, claim, attempt, ...(typeof attempts === "number" && { attempts }) });
    jobs.push(storedDocument(job.key, row));
  }

  /** @returns The new row. */
  #put(job: StoredJob, members: JobMembers): Uint8Array {
    const { addedAt, attempts, timeoutMs } = job.members;
    const encoded = encodeJob({ addedAt, attempts, timeoutMs, ...members }, job.data);
    const change = putAt(job, encoded, this.#parts.documents);
    this.#draft.changes.push(change);
    return change.value;
  }

  #now(): Date {
    return toDate(Math.floor(this.#parts.rows.calendarMs()));
  }
}

/** A job's own number of attempts takes precedence, even if its worker is too old to know it. */
function outcomeOf(
  { outcome }: JobResult,
  attempt: number,
  { attempts }: JobMembers,
): JobResult["outcome"] {
  if (typeof attempts !== "number" || outcome === "done" || outcome === "unstarted") return outcome;
  return attempt < attempts ? "retry" : "exhausted";
}

function newDraft(): Draft {
  return { changes: [], claims: [], jobs: [], readBytes: 0 };
}

function claimsIn(row: Uint8Array | undefined): readonly Claim[] {
  if (row === undefined) return [];
  return claimsOf(decodeDocument(decodeDocumentRow(row).data) as Partial<WorkerDocument>);
}
