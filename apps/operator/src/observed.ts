/** What the operator knows of one cluster at one moment, as plain data. */
import type { ClusterRecord } from "./resources.ts";

export interface Observed {
  readonly nowMs: number;
  readonly record: ClusterRecord;
  /** The objects that the operator keeps and that exist, by `Kind/name`. */
  readonly objects: ReadonlyMap<string, KeptObject>;
  readonly members: Group;
  readonly replicas: Group;
  /** The zones of Kubernetes' machines, by their names. */
  readonly zones: Readonly<Record<string, string>>;
  /** Whether Kubernetes gives Services addresses of IPv6. */
  readonly isIpv6: boolean;
  /** For each role, the digest of the variables that its pods take from Secrets; `undefined` while one of these is missing. */
  readonly variables: Readonly<Record<"member" | "replica", string | undefined>>;
  readonly authority: Authority | undefined;
  readonly certificates: Certificates | undefined;
  readonly logins: Logins;
  /** Why steps have failed lately, by their description. They wait, so that they do not hold up the others. */
  readonly failures: ReadonlyMap<string, string>;
}

export interface KeptObject {
  /** The digest of the manifest that was last applied. */
  readonly digest: string | undefined;
  /** False if somebody else has made an object of this name. */
  readonly isOwn: boolean;
}

/**
 * What a member does if its volume is empty: it founds the cluster, joins it, or copies the other site.
 * A member with data takes the role that its volume names.
 */
export type Start = "found" | "join" | "standby";

/** A StatefulSet with its pods and claims, by their ordinals. */
export interface Group {
  readonly set: StatefulSetState | undefined;
  readonly pods: ReadonlyMap<number, PodState>;
  readonly claims: ReadonlyMap<number, ClaimState>;
}

export interface StatefulSetState {
  readonly size: number;
  readonly start: Start;
  /** The digest of its template of pods. */
  readonly template: string;
  /** The size in its template of claims, which Kubernetes does not let change. */
  readonly claimSize: string;
  readonly variables: VariableDigests | undefined;
  readonly resourceVersion: string;
}

/** The digests of the variables that pods take from Secrets: as the operator has first seen them, and last. */
export interface VariableDigests {
  readonly first: string;
  readonly last: string;
}

export interface PodState {
  readonly name: string;
  readonly uid: string;
  readonly start: Start;
  readonly template: string;
  readonly createdAtMs: number;
  readonly isScheduled: boolean;
  readonly isRunning: boolean;
  readonly isReady: boolean;
  readonly isTerminating: boolean;
  /** What Kubernetes says of a pod that does not run. */
  readonly problem: string | undefined;
  /** `undefined` if the node does not answer. */
  readonly answer: NodeAnswer | undefined;
}

export interface ClaimState {
  readonly name: string;
  readonly uid: string;
  readonly requestedBytes: number;
  /** 0 until the claim is bound. */
  readonly capacityBytes: number;
  /** What Kubernetes says of an expansion that has not ended. */
  readonly expansionProblem: string | undefined;
  /** Since when the volume is larger, and waits for its machine to enlarge the file system. */
  readonly resizePendingSinceMs: number | undefined;
  /** Whether its volume is gone. */
  readonly isLost: boolean;
  /** Kubernetes keeps a deleted claim until no pod uses it. */
  readonly isTerminating: boolean;
  /** Whether the operator has begun to remove its node. */
  readonly isLeaving: boolean;
}

/** What a node says of itself and of the cluster. */
export interface NodeAnswer {
  readonly nodeId: number | undefined;
  readonly site: "primary" | "fenced" | "standby";
  /** Of a node that is not part of a primary: its state and the cause, as `kvsctl standby status` shows them. */
  readonly siteState: string | undefined;
  readonly term: number;
  readonly leaderName: string | undefined;
  readonly commitIndex: number;
  readonly members: readonly MemberState[];
  readonly volume: { readonly sizeBytes: number; readonly freeBytes: number } | undefined;
  readonly isBackupFailing: boolean;
}

export interface MemberState {
  readonly id: number;
  readonly name: string;
  readonly role: "voter" | "learner" | "witness" | "joining";
  readonly isActive: boolean | undefined;
  readonly matchIndex: number | undefined;
}

export interface Authority {
  /** PEM. */
  readonly certificate: string;
  readonly expiresAtMs: number;
}

/** The Secret with the nodes' certificates. */
export interface Certificates {
  /** The authorities that the nodes trust, as PEM. */
  readonly trusted: string;
  /** The pods that have a certificate. */
  readonly holders: readonly string[];
  readonly renewAtMs: number;
  /** The digest of the hosts and the lifetime with which they were issued. */
  readonly terms: string;
  /** The digest of the secret with which nodes join. */
  readonly joinSecret: string;
}

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** A login from a Secret. The id changes when the Secret's login does. */
export interface StoredLogin extends Login {
  readonly id: string;
}

/** A user that the operator keeps in the database. */
export interface Account extends Login {
  readonly role: string;
}

/** The logins in the Secrets of login-secrets.ts. */
export interface Logins {
  readonly connection: (StoredLogin & { readonly isAdministrator: boolean }) | undefined;
  readonly administrator: StoredLogin | undefined;
  /** From the Secret of `spec.standby`, with the login of the primary's applications if it has one. */
  readonly other: (Login & { readonly application: Login | undefined }) | undefined;
  /** A random password, in case one is needed. */
  readonly newPassword: string;
}
