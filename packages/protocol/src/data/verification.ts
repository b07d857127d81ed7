/** The report of a verification, for a folder, a single server and a cluster alike. It is plain JSON, and has no values of rows. */
export interface VerifyReport {
  /** Identifies the run. */
  readonly id: string;
  /** Whether the schedule began the run, and not a caller. */
  readonly isScheduled: boolean;
  /** In milliseconds since 1970. */
  readonly startedMs: number;
  readonly endedMs?: number;
  /** Absent while the run goes on. `incomplete` means that nothing wrong was found, but something was not checked. */
  readonly verdict?: "ok" | "failed" | "incomplete";
  readonly progress: VerifyProgress;
  readonly copies: readonly VerifiedCopy[];
  /** The first 100 indexes that disagree with their documents. */
  readonly indexFindings: readonly IndexFinding[];
  /** Present with a continuous backup. `lastProofMs` is when a restore last proved it, and is absent if none is known. */
  readonly backup?: { readonly lastProofMs?: number };
  /** Sentences that say what to do. */
  readonly advice: readonly string[];
}

export interface VerifyProgress {
  readonly phase: "rows" | "pages" | "indexes" | "repair";
  /** Both count within the phase. The estimate is never below what is done. */
  readonly doneBytes: number;
  readonly estimatedBytes: number;
}

/** What a verification found of one copy of the data. */
export interface VerifiedCopy {
  /** The name of the node, or the path of the folder. */
  readonly name: string;
  readonly kind: "folder" | "voter" | "learner" | "read-replica" | "standby";
  readonly isLeader: boolean;
  /** `undecided` means that the copies differ and no majority agrees. A sole copy `agrees` if all of it can be read. */
  readonly state: "agrees" | "differs" | "damaged" | "not-compared" | "undecided";
  /** Why the state is not `agrees`. */
  readonly reason?: string;
  /** The first row in which this copy departs from the majority. */
  readonly difference?: RowDifference;
  /** The numbers of the first 100 damaged pages. */
  readonly damagedPages: readonly number[];
  readonly damagedPageCount: number;
  readonly rowsRead: number;
  readonly pagesRead: number;
  /** Whether the node has stopped serving reads and copies. */
  readonly isQuarantined: boolean;
  /** Present if the node led while its data were wrong, so that the writes which it evaluated may be wrong on every node. */
  readonly hasLedWhileWrong?: true;
  /** The folder on that node in which a repair has kept the old files. */
  readonly oldFilesPath?: string;
}

/** Where a row belongs, for people. */
export interface RowPlace {
  readonly space: "documents" | "index" | "keys" | "internal";
  readonly database?: string;
  readonly collection?: string;
  readonly index?: string;
  /** The key or `_id` as messages show it. For an entry of an index, it is the `_id` of the entry's document. */
  readonly key?: string;
  /** All of this in words, such as `document "a" of collection "users" of database "app"`. */
  readonly description: string;
}

export interface RowDifference extends RowPlace {
  readonly kind: "missing" | "extra" | "altered";
}

export interface IndexFinding {
  /** Both are absent if no name leads to the collection. */
  readonly database?: string;
  readonly collection?: string;
  /** Absent if the finding is about the collection's own rows. */
  readonly index?: string;
  readonly problem: string;
}

export interface VerifyStatus {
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
