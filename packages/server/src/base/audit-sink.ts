import { type Principal } from "@kvs/protocol";

/** Takes the events for the audit log that are no requests to a database. Absent where there is no audit. */
export interface AuditSink {
  /** Records an event if a rule asks for it. It neither throws nor waits. */
  note(event: AuditEvent): void;
  /** Records an event, and waits as the response to an audited request does. @throws {KvsError} `AUDIT_UNAVAILABLE`. */
  noteAndWait(event: AuditEvent): Promise<void>;
}

/** Something that happened at a listener of the server, or to the server itself. */
export interface AuditEvent {
  readonly category: "login" | "admin";
  /** What was tried, in a fixed word: `login`, `http`, `reload-certificates`. */
  readonly action: string;
  /** Who tried it. After a failed login: who the caller claimed to be. */
  readonly principal: Principal;
  /** `ok`, or the code of the error. */
  readonly outcome: string;
  /** Further facts, never a secret. Long texts are cut. */
  readonly details?: Readonly<Record<string, string | number>> | undefined;
}
