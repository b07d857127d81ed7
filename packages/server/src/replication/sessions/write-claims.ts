import { type NumberedWrite, protocolError } from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { serverError } from "../../base/server-error.ts";
import { type SessionState, type SessionTable } from "./session-table.ts";

/** The most writes that a session may have above its floor. The table remembers each of them, in 16 bytes. */
const RECORDS_MAX: number = 1 << 17;
/** How many claims a session may gather before those below its floor are dropped. */
const PRUNE_CLAIMS = 64;
/** Beyond this many sessions, twice the table's limit, the claims of expired ones are dropped. */
const SESSIONS_KEPT = 20_000;

/** What the leader of a term has proposed for one session. */
interface Claims {
  readonly session: SessionState;
  /** Sequences below the session's floor are dropped from time to time. */
  sequences: number[];
  highest: number;
  pruneAt: number;
}

/**
 * Keeps the leader of one term from proposing a numbered write twice. The session table learns of a
 * write only when it is applied, so `RaftCommitLog` *claims* the write's sequence here when it
 * proposes the write. Writes of earlier terms are all in the table when the term begins.
 */
export class WriteClaims {
  readonly #table: SessionTable;
  readonly #claims = new Map<number, Claims>();

  constructor(table: SessionTable) {
    this.#table = table;
  }

  /**
   * Claims a write's sequence. Call it in the turn in which the write is proposed.
   *
   * @param version The write's timestamp, which is greater than all that were proposed before.
   * @throws {KvsError} `SERVER_WRITE_KNOWN` if another copy was proposed, executed or canceled
   *   before; `SESSION_EXPIRED`, `OVERLOADED`.
   */
  claim(write: NumberedWrite, version: Timestamp): void {
    const claims = this.#claimsOf(write, version);
    const { session } = claims;
    const { sequence } = write;
    if (this.#isKnown(claims, sequence)) throw duplicateWriteError(write);
    // The floor in the table moves only when a write is executed. If the count of records alone could refuse a write, a
    // full session would be refused forever. So the write's own floor is checked too.
    const isFarAhead = sequence - write.floor >= RECORDS_MAX;
    if (isFarAhead && session.recordCount >= RECORDS_MAX) throw tooManyRecordsError();
    this.#addClaim(claims, sequence);
  }

  /**
   * Checks that no copy of the write is known, without claiming it.
   *
   * @throws {KvsError} `SERVER_WRITE_KNOWN`, `SESSION_EXPIRED`, as `claim`.
   */
  requireNew(write: NumberedWrite): void {
    const claims = this.#claimsOf(write, this.#table.lastTs);
    if (this.#isKnown(claims, write.sequence)) throw duplicateWriteError(write);
  }

  /** Claims a write that is being canceled, so that no copy follows. @throws `SESSION_EXPIRED`. */
  cancel(write: NumberedWrite, version: Timestamp): void {
    this.#addClaim(this.#claimsOf(write, version), write.sequence);
  }

  /**
   * Returns a write's version or `NO_EFFECT`, or `undefined` if the session table has no record
   * yet.
   *
   * @throws {KvsError} `SESSION_EXPIRED`.
   */
  find(write: NumberedWrite): Timestamp | undefined {
    const { session } = this.#claimsOf(write, this.#table.lastTs);
    return session.find(write.sequence);
  }

  /** Whether the write's session is alive and belongs to its caller, and no copy of it is known. */
  canPropose(write: NumberedWrite): boolean {
    const { sequence } = write;
    const session = this.#table.get(write.session);
    if (session === undefined || session.owner !== write.owner) return false;
    if (session.isExpiredAt(this.#table.lastTs) || sequence < session.floor) return false;
    const claims = this.#claims.get(write.session) ?? this.#createClaims(write);
    return !this.#isKnown(claims, sequence);
  }

  /** Whether this leader has proposed a later write of the session. */
  hasLater({ session, sequence }: NumberedWrite): boolean {
    return (this.#claims.get(session)?.highest ?? 0) > sequence;
  }

  /** Whether a copy or a cancellation of the write was proposed. It may be applied by now. */
  isClaimed({ session, sequence }: NumberedWrite): boolean {
    return this.#claims.get(session)?.sequences.includes(sequence) === true;
  }

  /** Removes one claim of a write. Only its proposer may, once the proposal certainly failed. */
  release({ session, sequence }: NumberedWrite): void {
    const claims = this.#claims.get(session);
    const at = claims?.sequences.indexOf(sequence) ?? -1;
    if (at >= 0) claims!.sequences.splice(at, 1);
  }

  #claimsOf(write: NumberedWrite, version: Timestamp): Claims {
    const claims = this.#claims.get(write.session) ?? this.#createClaims(write);
    const { session } = claims;
    // Only its owner may learn that a session exists.
    if (session.owner !== write.owner) throw sessionExpiredError(write);
    if (session.isRemoved || session.isExpiredAt(version)) throw sessionExpiredError(write);
    if (write.sequence < session.floor) throw belowFloorError(write);
    return claims;
  }

  #isKnown({ session, sequences, highest }: Claims, sequence: number): boolean {
    // Writes nearly always arrive in order, and a sequence above all earlier ones needs no search.
    if (sequence > highest && sequence > session.highest) return false;
    return sequences.includes(sequence) || session.find(sequence) !== undefined;
  }

  #addClaim(claims: Claims, sequence: number): void {
    claims.sequences.push(sequence);
    if (sequence > claims.highest) claims.highest = sequence;
    if (claims.sequences.length < claims.pruneAt) return;
    const { floor } = claims.session;
    claims.sequences = claims.sequences.filter((each) => each >= floor);
    claims.pruneAt = 2 * Math.max(PRUNE_CLAIMS, claims.sequences.length);
  }

  #createClaims(write: NumberedWrite): Claims {
    const session = this.#table.get(write.session);
    if (session === undefined) throw sessionExpiredError(write);
    if (this.#claims.size >= SESSIONS_KEPT) {
      for (const [id, each] of this.#claims) if (each.session.isRemoved) this.#claims.delete(id);
    }
    const claims = { session, sequences: [], highest: 0, pruneAt: PRUNE_CLAIMS };
    this.#claims.set(write.session, claims);
    return claims;
  }
}

/** The error for an unknown session. Only a write that was sent once certainly had no effect. */
function sessionExpiredError({ session, isRepeated }: NumberedWrite): Error {
  const message = isRepeated
    ? "the session of this write has expired, so it is unknown whether the " +
      "write took effect; read the data before you retry it"
    : "the session of this write is unknown to the cluster, and nothing was changed; start a new session";
  const outcome = isRepeated ? "unknown" : "none";
  return protocolError("SESSION_EXPIRED", message, { outcome, details: { session } });
}

export function belowFloorError({ session, sequence }: NumberedWrite): Error {
  const message = `write ${sequence} of the session has already received a response, and is not executed again`;
  return protocolError("SESSION_EXPIRED", message, { outcome: "unknown", details: { session } });
}

export function duplicateWriteError({ session, sequence }: NumberedWrite): Error {
  const message = `write ${sequence} of the session is a duplicate; the result of the first request applies`;
  return serverError("SERVER_WRITE_KNOWN", message, { details: { session, sequence } });
}

function tooManyRecordsError(): Error {
  const message =
    `${RECORDS_MAX} writes of this session are held up by an earlier ` +
    "write that has no response yet; try again later";
  return protocolError("OVERLOADED", message);
}
