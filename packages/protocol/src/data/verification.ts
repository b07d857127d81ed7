/**
 * The report of a verification. It has the same form for a folder, a single server and a cluster.
 * It is plain JSON, and contains no row values.
 */
export interface VerifyReport {
  /** Identifies the run. */
  readonly id: string;
  /** Whether the run was started by the schedule instead of a caller. */
  readonly isScheduled: boolean;
  /** When the run started, in milliseconds since 1970. */
  readonly startedMs: number;
  /** When the run ended, in milliseconds since 1970. Absent while it is in progress. */
  readonly endedMs?: number;
  /**
   * The result, which is absent while the run is in progress. `incomplete` means that no problem
   * was found, but something was not checked.
   */
  readonly verdict?: "ok" | "failed" | "incomplete";
  /** How far the run has progressed. */
  readonly progress: VerifyProgress;
  /** The findings for each copy of the data, such as each node of a cluster. */
  readonly copies: readonly VerifiedCopy[];
  /** The first 100 indexes that disagree with their documents. */
  readonly indexFindings: readonly IndexFinding[];
  /**
   * The state of the continuous backup, if there is one. `lastProofMs` is when a test restore last
   * verified the backup, and is absent if no such restore is known.
   */
  readonly backup?: { readonly lastProofMs?: number };
  /** The recommended actions, as sentences. */
  readonly advice: readonly string[];
}

/** The progress of a verification. */
export interface VerifyProgress {
  /** The current phase. */
  readonly phase: "rows" | "pages" | "indexes" | "repair";
  /** The number of bytes processed in this phase. */
  readonly doneBytes: number;
  /** The estimated total for this phase. It is never less than `doneBytes`. */
  readonly estimatedBytes: number;
}

/** The findings of a verification for one copy of the data. */
export interface VerifiedCopy {
  /** The name of the node, or the path of the folder. */
  readonly name: string;
  /** What holds the copy: a folder, or a node in this role. */
  readonly kind: "folder" | "voter" | "learner" | "read-replica" | "standby";
  /** Whether the node is the leader. */
  readonly isLeader: boolean;
  /**
   * The result for this copy. `undecided` means that the copies differ and no majority agrees. If
   * there is only one copy, it `agrees` when all of it can be read.
   */
  readonly state: "agrees" | "differs" | "damaged" | "not-compared" | "undecided";
  /** Why the state is not `agrees`. */
  readonly reason?: string;
  /** The first row in which this copy differs from the majority. */
  readonly difference?: RowDifference;
  /** The numbers of the first 100 damaged pages. */
  readonly damagedPages: readonly number[];
  /** The total number of damaged pages. */
  readonly damagedPageCount: number;
  /** The number of rows that were read. */
  readonly rowsRead: number;
  /** The number of pages that were read. */
  readonly pagesRead: number;
  /**
   * Whether the node is quarantined, which means that it serves no reads and does not send its data
   * to other nodes.
   */
  readonly isQuarantined: boolean;
  /**
   * Set if the node was the leader while its data was incorrect. Writes that it computed from that
   * data may then be incorrect on every node.
   */
  readonly hasLedWhileWrong?: true;
  /** The folder on that node in which a repair saved the old files. */
  readonly oldFilesPath?: string;
}

/** The location of a row, in a form for display. */
export interface RowPlace {
  readonly space: "documents" | "index" | "keys" | "internal";
  readonly database?: string;
  readonly collection?: string;
  readonly index?: string;
  /**
   * The key or `_id`, formatted as in messages. For an index entry, it is the `_id` of the entry's
   * document.
   */
  readonly key?: string;
  /** The location in words, such as `document "a" of collection "users" of database "app"`. */
  readonly description: string;
}

/** A row in which one copy differs from the majority. */
export interface RowDifference extends RowPlace {
  /** Whether the copy lacks the row, has an extra row, or has different contents in it. */
  readonly kind: "missing" | "extra" | "altered";
}

/** A disagreement between an index and the documents of its collection. */
export interface IndexFinding {
  /** The name of the database. Absent if the collection no longer has a name in any database. */
  readonly database?: string;
  /** The name of the collection. Absent if the collection no longer has a name. */
  readonly collection?: string;
  /** The name of the index. Absent if the problem is not in a named index. */
  readonly index?: string;
  /** A description of the problem. */
  readonly problem: string;
}

/** The current and the most recent verification. */
export interface VerifyStatus {
  /** The run that is in progress, if any. */
  readonly running?: VerifyReport;
  /** The run that ended last. */
  readonly last?: VerifyReport;
}

/** More page numbers would hide the other findings. */
const PAGES_SHOWN = 10;

/** What a run has found of a copy, as lines for people. They may contain users' keys. */
export function findingsOfCopy(copy: VerifiedCopy): string[] {
  const { name, reason, difference, damagedPages, damagedPageCount, oldFilesPath } = copy;
  const findings = reason === undefined ? [] : [reason];
  if (difference !== undefined)
    findings.push(`first difference: ${difference.description} is ${difference.kind}`);
  if (damagedPageCount > 0) {
    const shown = damagedPages.slice(0, PAGES_SHOWN);
    const more = damagedPageCount > shown.length ? ", …" : "";
    const noun = damagedPageCount === 1 ? "page" : "pages";
    findings.push(`${damagedPageCount} damaged ${noun}: ${shown.join(", ")}${more}`);
  }
  if (oldFilesPath !== undefined) findings.push(`its old files are kept in ${oldFilesPath}`);
  return findings.map((finding) => `${name}: ${finding}`);
}
