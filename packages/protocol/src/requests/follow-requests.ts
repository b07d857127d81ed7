/**
 * The requests with which a follower pulls the commits of another node. Their answers are messages with checksums, which
 * `@kvs/server` writes and reads (docs/formats/wire.md).
 */
import type { AnswerFormat } from "./answer-formats.ts";
import type { CompressibleRange } from "@kvs/env";
import type { Batches } from "../executors/executor.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

/** The node that a follower says it is. A certificate of a node counts in place of it. */
export interface NodeClaim {
  readonly name: string;
  readonly secret: string;
}

export type FollowRequest =
  | {
      readonly type: "followHead";
      readonly node: NodeClaim | undefined;
      /** Whether the source must first have all writes that were acknowledged before the request. */
      readonly isConfirmed: boolean;
      /** Whether the change log is read on the follower. */
      readonly isWatched: boolean;
      /** The newest data format that the follower and its own followers know. Releases before 0.3.0 omit it. */
      readonly newestFormat?: number | undefined;
    }
  | {
      readonly type: "follow";
      readonly node: NodeClaim | undefined;
      /** A message with the follower's position; `undefined` asks for a hot copy. */
      readonly position: Uint8Array | undefined;
      /** The least time between two pages that are not full. */
      readonly pauseMs: number;
    };

export interface FeedMessage {
  readonly bytes: Uint8Array;
  /** The parts of `bytes` that may be compressed, each alone. They have no form on the wire. */
  readonly ranges?: readonly CompressibleRange[];
}

export interface FollowAnswers {
  readonly followHead: Uint8Array;
  readonly follow: Batches<FeedMessage>;
}

/** A message between nodes, which only the server decodes. */
export const OPAQUE_ANSWER: AnswerFormat<Uint8Array> = {
  type: "value",
  fields: 1,
  write: (frame, message) => frame.bytes(message),
  read: (reader) => reader.bytes(),
};

export const FOLLOW_ROWS: RequestRows<{ follow: 100; followHead: 101 }> = {
  follow: {
    code: 100,
    access: "admin",
    scope: "cluster",
    // The stream has all databases, and the accounts.
    targets: [
      { scope: "server", hasAllCollections: true },
      { scope: "server", access: "read", hasAllCollections: true, checkedBy: ["audit"] },
    ],
    audit: { facts: ({ node }) => ({ member: node?.name }) },
    fields: 4,
    write(frame, { node, position, pauseMs }) {
      writeClaim(frame, node);
      frame.bytesIfAny(position);
      frame.uint(pauseMs);
    },
    read: (reader) => ({
      type: "follow",
      node: readClaim(reader),
      position: reader.bytesIfAny()?.slice(),
      pauseMs: reader.uint(),
    }),
    answer: {
      type: "batches",
      elements: 1,
      write: (frame, { bytes }) => frame.bytes(bytes),
      read: (reader) => ({ bytes: reader.bytes() }),
    },
  },
  followHead: {
    code: 101,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server", operation: "follow" }],
    audit: { recorded: "ifDenied" },
    fields: 5,
    write(frame, { node, isConfirmed, isWatched, newestFormat }) {
      writeClaim(frame, node);
      frame.bool(isConfirmed);
      frame.bool(isWatched);
      frame.uintIfAny(newestFormat);
    },
    read: (reader) => ({
      type: "followHead",
      node: readClaim(reader),
      isConfirmed: reader.bool(),
      isWatched: reader.bool(),
      newestFormat: reader.uintIfAny(),
    }),
    answer: OPAQUE_ANSWER,
  },
};

export function writeClaim(frame: FrameWriter, node: NodeClaim | undefined): void {
  writeTextIfAny(frame, node?.name);
  frame.text(node?.secret ?? "");
}

export function readClaim(reader: FrameReader): NodeClaim | undefined {
  const [name, secret] = [reader.textIfAny(), reader.text()];
  return name === undefined ? undefined : { name, secret };
}
