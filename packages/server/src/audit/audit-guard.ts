/**
 * Records the requests of connections. It stands before the check of rights, so it sees refusals.
 *
 * 1. A request is recorded when its outcome is known; a cursor at its first step, and again if a later one fails.
 * 2. A transaction with a recorded request also has a record of its end, whatever the rules.
 * 3. A rollback never waits to begin: it frees locks.
 *
 * For speed, the texts of a connection and of its recent kinds of requests are kept, and an answer that need not wait is
 * observed from the side. A put that repeats the one before it then costs a promise and a comparison.
 */
import { AssertionFailure, type Clock, FreshSet, isKvsError } from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  type BeginOptions,
  type Claims,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  PassedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestFormat,
  type RequestType,
  type Target,
  type TransactionExecutor,
  changesJobs,
  toKvsError,
} from "@kvs/protocol/internal";
import { type Caller, type Guard } from "../base/guard.ts";
import { member } from "./audit-format.ts";
import { type AuditLog, type QueuedRecord, type Trail, principalMembers } from "./audit-log.ts";
import { type AuditCategory, type AuditTarget, isAskedFor } from "./audit-rules.ts";
import { answerMembers, excerptOf, hasNoMembers, requestMembers } from "./request-members.ts";
import { WaitingRequests, owned } from "./waiting-requests.ts";

export function auditGuard(clock: Clock, log: AuditLog): Guard {
  return (inner, caller) => new AuditedConnection(clock, log, inner, caller);
}

/** What all requests of one type to one collection have in common. */
interface Subject {
  readonly type: RequestType;
  readonly format: RequestFormat;
  /** The targets that differ from request to request. The two flags below do not count them yet. */
  readonly varying: readonly Target[];
  /** Whether the rules ask for all of these requests, and for those that are denied. */
  readonly isAudited: boolean;
  readonly isAuditedIfDenied: boolean;
  readonly category: AuditCategory;
  /** The members from `user` to `collection`. */
  readonly place: string;
  /** Serves every such request whose record has no members of its own. */
  plain: Recorder | undefined;
}

/** Records the outcome of a request. */
interface Recorder {
  readonly succeed: (answer: unknown) => QueuedRecord | undefined;
  readonly fail: (error: unknown) => QueuedRecord | undefined;
}

/** The database of a connection, or one of its transactions. */
interface Scope {
  readonly executor: Executor;
  readonly transaction: TransactionExecutor | undefined;
  /** Those with which a transaction has begun. */
  readonly claims?: Claims | undefined;
  /** Of the records of a transaction so far: `write` if there is one of a write. */
  category: AuditCategory | undefined;
}

/** From this many transactions on, those that have expired unnoticed are looked for. */
const UNENDED_SWEEP = 64;
/** Subjects that a connection keeps, each of about a kilobyte. */
const SUBJECTS_MAX = 32;
/** The longest valid name of a collection; the database has not checked this one yet. */
const NAME_CHARACTERS_MAX = 255;

class AuditedConnection implements DatabaseExecutor {
  readonly #log: AuditLog;
  readonly #inner: DatabaseExecutor;
  readonly #caller: Caller;
  readonly #who: string;
  readonly #database: Scope;
  readonly #waiting: WaitingRequests;
  readonly #trail: Trail = new Map();
  /** By type and collection. */
  readonly #subjects = new Map<RequestType, Map<string | undefined, Subject>>();
  #subjectCount = 0;
  /** Transactions that have records, and whose end was not requested. */
  readonly #unended = new FreshSet<Scope>();

  constructor(clock: Clock, log: AuditLog, inner: DatabaseExecutor, caller: Caller) {
    const { principal, client, database } = caller;
    this.#log = log;
    this.#inner = inner;
    this.#caller = caller;
    this.#who =
      principalMembers(principal) + member("client", client) + member("database", database);
    this.#database = { executor: inner, transaction: undefined, category: undefined };
    this.#waiting = new WaitingRequests(clock, log);
    caller.onEnd(() => this.#sweep(true));
  }

  execute(request: DataRequest, context: RequestContext): never {
    return this.#execute(this.#database, request, context) as never;
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    if (this.#unended.size >= UNENDED_SWEEP) this.#sweep(false);
    let transaction: TransactionExecutor;
    try {
      transaction = await this.#inner.begin(options);
    } catch (error) {
      await this.#written(this.#recordDeniedBegin(options, error), false);
      throw error;
    }
    const scope: Scope = {
      executor: transaction,
      transaction,
      claims: options.claims,
      category: undefined,
    };
    return new PassedTransaction(
      transaction,
      (request, context) => this.#execute(scope, request, context) as never,
    );
  }

  #recordDeniedBegin(options: BeginOptions, error: unknown): QueuedRecord | undefined {
    const log = this.#log;
    const { principal, database } = this.#caller;
    const target = { user: principal.name, database, collection: undefined };
    if (!isKvsError(error, "FORBIDDEN", "UNAUTHENTICATED")) return undefined;
    if (!isAskedFor(log.rules, "denied", target)) return undefined;
    const start = `,"category":"${options.readOnly === true ? "read" : "write"}","action":"begin"`;
    const members =
      start +
      member("outcome", error.code) +
      member("effect", "none") +
      this.#who +
      asMember(options.claims);
    return log.add(this.#trail, members, { hasBegun: log.isSynchronous, isOrdered: true });
  }

  #execute(scope: Scope, request: DataRequest, context: RequestContext): unknown {
    const subject = this.#subjectOf(scope, request);
    const mustWait = this.#waiting.isBusy || (subject.isAudited && this.#log.isBlocked);
    if (mustWait && request.type !== "rollback") return this.#wait(scope, request, context);
    return this.#begin(scope, subject, request, context);
  }

  #wait(scope: Scope, request: DataRequest, context: RequestContext): Promise<unknown> {
    let hasBegun = false;
    const answer = this.#waiting.add((later) => {
      hasBegun = true;
      return this.#begin(scope, this.#subjectOf(scope, request), request, later);
    }, context);
    if (REQUEST_FORMATS[request.type].endsTransaction !== true) return answer;
    // A commit that fails ends its transaction.
    return answer.catch((error: unknown) => {
      if (!hasBegun) this.#rollBack(scope);
      throw error;
    });
  }

  #rollBack(scope: Scope): void {
    const ended = new Promise((resolve) => resolve(this.#execute(scope, { type: "rollback" }, {})));
    ended.catch(() => undefined); // what failed has ended, too
  }

  #begin(scope: Scope, subject: Subject, request: DataRequest, context: RequestContext): unknown {
    if (!subject.isAudited && !subject.isAuditedIfDenied) {
      return scope.executor.execute(request, context);
    }
    if (subject.isAudited && scope.transaction !== undefined) this.#track(scope, subject);
    const recorder = this.#recorderOf(scope, subject, request, context);
    let answer: unknown;
    try {
      answer = scope.executor.execute(request, context);
    } catch (error) {
      const written = this.#written(recorder.fail(error), false);
      if (written === undefined) throw error;
      return written.then(() => Promise.reject(error));
    }
    if (subject.format.answer.type === "batches") {
      return this.#cursor(new OpenBatches(answer as Batches<unknown>), subject, recorder);
    }
    if (subject.format.audit.isEmpty !== undefined)
      return this.#observeUnlessEmpty(Promise.resolve(answer as never), subject, recorder);
    return this.#observe(answer, subject, recorder);
  }

  #observeUnlessEmpty(answer: Promise<never>, subject: Subject, recorder: Recorder): unknown {
    const observe = (): unknown => this.#observe(answer, subject, recorder);
    return answer.then(
      (found) => (subject.format.audit.isEmpty!(found) ? found : observe()),
      observe,
    );
  }

  /** Records the outcome, and returns the answer that the caller is to get. */
  #observe(answer: unknown, { isAudited }: Subject, recorder: Recorder): unknown {
    if (!(answer instanceof Promise)) {
      const written = isAudited ? this.#written(recorder.succeed(answer), true) : undefined;
      return written === undefined ? answer : answerAfter(written, owned(answer));
    }
    if (this.#log.isSynchronous) return this.#answerLater(answer, isAudited, recorder);
    void answer.then(isAudited ? recorder.succeed : undefined, recorder.fail);
    return answer;
  }

  #answerLater(answer: Promise<unknown>, isAudited: boolean, recorder: Recorder): Promise<unknown> {
    return answer.then(
      (value) => {
        const written = isAudited ? this.#written(recorder.succeed(value), true) : undefined;
        return written === undefined ? value : answerAfter(written, value);
      },
      async (error: unknown) => {
        await this.#written(recorder.fail(error), false);
        throw error;
      },
    );
  }

  /** A failure is told even if its record is lost, or none was asked for. */
  #written(line: QueuedRecord | undefined, isSuccess: boolean): Promise<void> | undefined {
    return line === undefined && !isSuccess ? undefined : this.#log.whenWritten(line);
  }

  #cursor(batches: Batches<unknown>, subject: Subject, recorder: Recorder): Batches<unknown> {
    let step = subject;
    return {
      next: (itemsMax, bytesMax) => {
        const batch = this.#observe(batches.next(itemsMax, bytesMax), step, recorder);
        if (step.isAudited) step = { ...subject, isAudited: false };
        return batch as Promise<Batch<unknown>>;
      },
      close: () => batches.close(),
      get isRepeatable() {
        return batches.isRepeatable === true;
      },
    };
  }

  #recorderOf(
    scope: Scope,
    subject: Subject,
    request: DataRequest,
    context: RequestContext,
  ): Recorder {
    const data = subject.isAudited ? this.#log.data : "none";
    const isRepeated = context.write?.isRepeated === true;
    const claims = scope.claims ?? context.claims;
    const isPlain = scope.transaction === undefined && !isRepeated && claims === undefined;
    if (isPlain && subject.plain !== undefined) return subject.plain;
    const { audit } = subject.format;
    const members =
      asMember(claims) +
      member("transaction", scope.transaction?.id) +
      (isRepeated ? ',"repeated":true' : "") +
      requestMembers(audit, request, data);
    const recorder = this.#recorder(subject, members, !isPlain);
    if (isPlain && hasNoMembers(audit, data)) {
      subject.plain = recorder;
    }
    return recorder;
  }

  #recorder(subject: Subject, members: string, isSpecial: boolean): Recorder {
    const log = this.#log;
    const { type, category, place, isAudited } = subject;
    const { audit, kind } = subject.format;
    const start = `,"category":"${category}","action":"${type}"`;
    const ok = `${start},"outcome":"ok"${place}${members}`;
    const isFixed = hasNoMembers(audit, log.data);
    const isOrdered = isSpecial || category === "admin" || log.data !== "none";
    const adding = { hasBegun: true, isOrdered };
    return {
      succeed: (answer) =>
        log.add(this.#trail, isFixed ? ok : ok + answerMembers(audit, answer, log.data), adding),
      fail: (error) => {
        const isDenied = isKvsError(error, "FORBIDDEN", "UNAUTHENTICATED");
        if (error instanceof AssertionFailure || (!isAudited && !isDenied)) return undefined;
        const { code, outcome } = toKvsError(error, kind.isWrite ? "unknown" : "none");
        const failure = member("outcome", code) + member("effect", outcome);
        // A refusal whose answer waits counts as in flight, so the server bounds these records as well.
        const hasBegun = isAudited || log.isSynchronous;
        return log.add(this.#trail, start + failure + place + members, {
          hasBegun,
          isOrdered: true,
        });
      },
    };
  }

  #subjectOf(scope: Scope, request: DataRequest): Subject {
    const collection = (request as { readonly collection?: string }).collection;
    let subject =
      this.#subjects.get(request.type)?.get(collection) ?? this.#keepSubject(request, collection);
    if (subject.varying.length > 0) subject = this.#withTargets(subject, subject.varying, request);
    const { category } = scope;
    if (category === undefined || !this.#unended.has(scope)) return subject;
    if (subject.format.audit.recorded !== "withTransaction") return subject;
    return { ...subject, category, isAudited: true };
  }

  #keepSubject(request: DataRequest, collection: string | undefined): Subject {
    const subject = this.#newSubject(request, collection);
    if (collection !== undefined && collection.length > NAME_CHARACTERS_MAX) return subject;
    if (++this.#subjectCount % SUBJECTS_MAX === 0) this.#subjects.clear();
    const ofType = this.#subjects.get(request.type) ?? new Map<string | undefined, Subject>();
    this.#subjects.set(request.type, ofType.set(collection, subject));
    return subject;
  }

  #newSubject(request: DataRequest, collection: string | undefined): Subject {
    const format = REQUEST_FORMATS[request.type] as unknown as RequestFormat;
    const targets = format.targets.filter(({ checkedBy }) => checkedBy.includes("audit"));
    // A change of jobs is a write, but it is also the act of an administrator.
    const isOfJobs = changesJobs(request.type, collection);
    const { principal, database } = this.#caller;
    const own = { user: principal.name, database, collection };
    const base: Subject = {
      type: request.type,
      format,
      varying: targets.filter(({ isFixed }) => !isFixed),
      isAudited: isOfJobs && isAskedFor(this.#log.rules, "admin", own),
      isAuditedIfDenied: false,
      category: isOfJobs ? "admin" : format.access,
      place: this.#who + member("collection", collection),
      plain: undefined,
    };
    const fixed = targets.filter(({ isFixed }) => isFixed);
    return this.#withTargets(base, fixed, request);
  }

  /** The subject, recorded also where a rule asks for one of these targets. */
  #withTargets(subject: Subject, targets: readonly Target[], request: DataRequest): Subject {
    const { rules } = this.#log;
    const isByRule = subject.format.audit.recorded === undefined;
    let { isAudited, isAuditedIfDenied } = subject;
    for (const target of targets) {
      for (const collection of target.collectionsOf(request)) {
        const place = this.#placeOf(target, collection);
        isAudited ||= isByRule && isAskedFor(rules, target.access, place);
        isAuditedIfDenied ||= isAskedFor(rules, "denied", place);
      }
    }
    const isSame =
      isAudited === subject.isAudited && isAuditedIfDenied === subject.isAuditedIfDenied;
    return isSame ? subject : { ...subject, isAudited, isAuditedIfDenied, plain: undefined };
  }

  #placeOf({ scope, hasAllCollections }: Target, collection: string | undefined): AuditTarget {
    return {
      user: this.#caller.principal.name,
      database: scope === "server" ? undefined : this.#caller.database,
      collection: hasAllCollections === true && !collection ? true : collection,
    };
  }

  #track(scope: Scope, { format, category }: Subject): void {
    if (format.endsTransaction === true) this.#unended.delete(scope);
    else if (scope.category === undefined) this.#unended.add(scope);
    if (scope.category !== "write") scope.category = category;
  }

  /** The server forgets a transaction that has expired without rolling it back again. */
  #sweep(isOver: boolean): void {
    for (const scope of this.#unended) {
      if (isOver || scope.transaction?.isOpen === false) this.#rollBack(scope);
    }
  }
}

/** Names the subject for which a caller acts. Its other claims may be private. */
function asMember(claims: Claims | undefined): string {
  if (claims === undefined) return "";
  return `,"as":${excerptOf(claims["sub"])}`;
}

/** In a function of its own, so that the caller allocates no closure when it need not wait. */
function answerAfter(written: Promise<void>, answer: unknown): Promise<unknown> {
  return written.then(() => answer);
}
