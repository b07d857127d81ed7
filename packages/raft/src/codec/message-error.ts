import { KvsError, isKvsError } from "@kvs/env";

/**
 * The error codes for invalid frames from a peer. The whole frame is discarded, so the outcome is
 * always `none`.
 *
 * - `RAFT_FRAME_DAMAGED`: a frame has a wrong checksum; check the network and the sender's memory. Raft retransmits
 *   what it needs.
 * - `RAFT_FRAME_FOREIGN`: a frame comes from another cluster; correct the addresses of the peers.
 * - `RAFT_FRAME_UNSUPPORTED`: the frame was sent by a newer version of KVS; upgrade this node.
 * - `RAFT_FRAME_MALFORMED`: a frame has a valid checksum but an invalid format, so its sender is faulty.
 */
export type RaftFrameErrorCode =
  | "RAFT_FRAME_DAMAGED"
  | "RAFT_FRAME_FOREIGN"
  | "RAFT_FRAME_UNSUPPORTED"
  | "RAFT_FRAME_MALFORMED";

export function frameDamaged(expected: number, found: number): KvsError<RaftFrameErrorCode> {
  const message = "a frame has a wrong checksum; check the network connection to the peer";
  const details = { expected, found };
  return new KvsError("RAFT_FRAME_DAMAGED", message, { outcome: "none", details });
}

export function frameForeign(cluster: number, found: number): KvsError<RaftFrameErrorCode> {
  const message =
    `received a frame from cluster ${found}, but this node is in cluster ${cluster}; ` +
    "correct the peer's address";
  const details = { cluster, found };
  return new KvsError("RAFT_FRAME_FOREIGN", message, { outcome: "none", details });
}

export function frameUnsupported(version: number): KvsError<RaftFrameErrorCode> {
  const message = `received a frame in the unsupported format ${version}; upgrade this node`;
  return new KvsError("RAFT_FRAME_UNSUPPORTED", message, { outcome: "none", details: { version } });
}

export function frameMalformed(what: string, cause?: unknown): KvsError<RaftFrameErrorCode> {
  const message = `${what}; check whether another program is sending to this port`;
  const details = isKvsError(cause) ? cause.details : {};
  const options = { outcome: "none", details } as const;
  return new KvsError(
    "RAFT_FRAME_MALFORMED",
    message,
    cause === undefined ? options : { ...options, cause },
  );
}
