import type { DocumentObject } from "@kvs/codec";
import { describeValue } from "@kvs/env/internal";
import * as z from "zod/mini";
import { MEMBERS_BYTES_MAX } from "../base/limits.ts";
import { MessageSchema, countSchema, objectSchema } from "./message.ts";
import { protocolError } from "../base/protocol-error.ts";

/** The version of the log and its commands, on which all nodes of a cluster must agree. */
export const CLUSTER_VERSION = 1;

/** Small, because the sender is not trusted yet and needs only a few short texts. */
const JOIN_REQUEST_BYTES_MAX: number = 16 << 10;
const NODE_NAME = /^[A-Za-z0-9_.:[\]-]{1,64}$/;

/** A new node's request to join a cluster. */
export interface JoinRequest {
  /** A single-use token from `addNode`. */
  readonly token: string;
  /** The requested name. A name in the token takes precedence. */
  readonly name: string;
  /** The host and port at which clients and other nodes reach the new node. */
  readonly address: string;
  /**
   * A random string that the node generates and saves. A retry with the same string gets the same
   * response.
   */
  readonly attempt: string;
  /** The `CLUSTER_VERSION` of the new node's software. */
  readonly version: number;
  /** The newest data format that the new node's software supports. Default: the first format. */
  readonly newestFormat?: number;
}

/** A node, as the cluster remembers it. */
export interface NodeRecord {
  /** Never used again in this cluster. */
  readonly id: number;
  readonly name: string;
  /** Host and port. */
  readonly address: string;
}

/** The identity of a new node, and the members of its cluster. */
export interface Invitation {
  readonly clusterId: number;
  readonly nodeId: number;
  readonly nodeName: string;
  /** Whether the node votes without holding data. */
  readonly isWitness: boolean;
  /** All members, the new one among them. */
  readonly members: readonly NodeRecord[];
  /**
   * The cluster's data format version. Software that does not support it cannot open the new node's
   * data. If it is absent, the cluster uses the first format.
   */
  readonly format?: number;
}

/** The token that an operator gives to a new node. */
export interface JoinToken {
  readonly token: string;
  /** When the token expires, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/**
 * Checks the name of a node: 1 to 64 letters, digits, `_`, `-`, `.`, or a `host:port`.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkNodeName(name: string): void {
  if (typeof name === "string" && NODE_NAME.test(name)) return;
  const message = `invalid node name ${describeValue(name)}: it must consist of 1 to 64 letters, digits, "_", "-" or "."`;
  throw protocolError("BAD_OPTION", message);
}

const JOIN_REQUEST = new MessageSchema<JoinRequest>(
  "the request to join a cluster",
  { maxBytes: JOIN_REQUEST_BYTES_MAX },
  () => ({
    token: z.string(),
    name: z.string(),
    address: z.string(),
    attempt: z.string(),
    version: countSchema(),
    newestFormat: z.optional(countSchema()),
  }),
);

const INVITATION = new MessageSchema<Invitation>(
  "the invitation to a cluster",
  { maxBytes: MEMBERS_BYTES_MAX },
  () => ({
    clusterId: countSchema(),
    nodeId: countSchema(),
    nodeName: z.string(),
    isWitness: z.boolean(),
    members: z.array(
      objectSchema<NodeRecord>({ id: countSchema(), name: z.string(), address: z.string() }),
    ),
    format: z.optional(countSchema()),
  }),
);

export function joinRequestDocument(request: JoinRequest): DocumentObject {
  return { ...request };
}

/** @throws {KvsError} `PROTOCOL_MALFORMED`; `CODEC_…`. */
export function readJoinRequest(bytes: Uint8Array): JoinRequest {
  return JOIN_REQUEST.read(bytes);
}

export function invitationDocument({ members, ...invitation }: Invitation): DocumentObject {
  return {
    ...invitation,
    members: members.map(({ id, name, address }) => ({ id, name, address })),
  };
}

/** @throws {KvsError} `PROTOCOL_MALFORMED`; `CODEC_…`. */
export function readInvitation(bytes: Uint8Array): Invitation {
  return INVITATION.read(bytes);
}
