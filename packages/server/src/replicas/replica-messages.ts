/**
 * What a read replica and the leader tell each other, over a connection that the replica opens:
 *
 *   replica                                       leader
 *   report: who and where, state, lag ──────────▶ registers it if need be
 *                    ◀─────────────────────────── its source, and the cluster's status if that has changed
 *   … again a second after each answer
 *
 * No data travel here, and Raft knows nothing of it. Format: docs/formats/read-replicas.md.
 */
import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import * as z from "zod/mini";
import { type ReplicaRecord } from "./replica-list.ts";

/** The pause between an answer and the next report. */
export const REPORT_MS = 1000;

const count = z.int().check(z.nonnegative());
const name = z.string().check(z.minLength(1), z.maxLength(64));
const address = z.string().check(z.maxLength(300));

export interface ReplicaReport {
  readonly replica: ReplicaRecord;
  /** The join token, until the replica is registered. */
  readonly token: string;
  /** As `FollowerStatus.state`; `draining` while its clients move on, and then `leaving` when it shuts down. */
  readonly state: string;
  /** The source that the state is about. */
  readonly source: string;
  readonly hasData: boolean;
  readonly lagMs: number;
  /** Whether it serves no data. Its state is then `draining`, so that a leader of any release unlists it. */
  readonly isWithdrawn?: boolean;
}

const REPORT: z.ZodMiniType<ReplicaReport> = z.object({
  replica: z.object({
    name,
    address,
    attempt: name,
    newestFormat: count,
    region: z.exactOptional(name),
    zone: z.exactOptional(name),
    gateways: z.exactOptional(
      z.record(name, address).check(z.refine((all) => Object.keys(all).length <= 8)),
    ),
  }),
  token: z.string(),
  state: z.string(),
  source: z.string(),
  hasData: z.boolean(),
  lagMs: count,
  isWithdrawn: z.exactOptional(z.boolean()),
});

/** Where a replica takes the commits from. */
export interface AssignedSource {
  readonly name: string;
  readonly address: string;
  /** Otherwise it is the relay of the replica's region. */
  readonly isMember: boolean;
}

export type LeaderAnswer =
  | {
      readonly type: "registered";
      readonly source?: AssignedSource;
      /** The document of a `ClusterStatus`, and `ClusterControl.membersVersion`. */
      readonly cluster?: { readonly status: unknown; readonly version: number };
    }
  /** The node does not lead, or cannot commit at the moment. */
  | { readonly type: "elsewhere"; readonly reason: string; readonly leader?: string }
  /** Asking again does not help. */
  | { readonly type: "refused"; readonly code: string; readonly reason: string };

const ANSWER: z.ZodMiniType<LeaderAnswer> = z.union([
  z.object({
    type: z.literal("registered"),
    source: z.exactOptional(z.object({ name, address, isMember: z.boolean() })),
    cluster: z.exactOptional(z.object({ status: z.unknown(), version: count })),
  }),
  z.object({ type: z.literal("elsewhere"), reason: z.string(), leader: z.exactOptional(address) }),
  z.object({ type: z.literal("refused"), code: z.string(), reason: z.string() }),
]);

export function encodeMessage(message: ReplicaReport | LeaderAnswer): Uint8Array {
  return encodeDocument(message as unknown as DocumentValue);
}

/** `undefined` if the frame is malformed. */
export function readReport(frame: Uint8Array): ReplicaReport | undefined {
  return read(REPORT, frame);
}

/** `undefined` if the frame is malformed. */
export function readAnswer(frame: Uint8Array): LeaderAnswer | undefined {
  return read(ANSWER, frame);
}

function read<T>(schema: z.ZodMiniType<T>, frame: Uint8Array): T | undefined {
  try {
    return schema.safeParse(decodeDocument(frame)).data;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}
