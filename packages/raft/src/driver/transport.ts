import { type Environment } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";

/**
 * The callbacks of a transport. They are always called asynchronously, never from within the call
 * that triggered them.
 */
export interface TransportHandlers {
  /** Receives a peer's messages for this node. They may belong to any group. */
  received(messages: readonly Message[]): void;
  /** Reports that the connection to a peer broke, or that the peer has gone silent. */
  peerLost(node: NodeId): void;
  /**
   * Returns how much the election timeouts have grown. A transport should wait that much longer
   * before it reports a silent peer as lost.
   */
  extraSilenceMs?(): number;
}

/**
 * Carries messages between processes. It may lose, duplicate, delay and reorder messages. It must
 * deliver them unaltered, and `from` must be the true sender.
 */
export interface RaftTransport {
  /** Starts delivering messages to `handlers`. It is called once. */
  start(handlers: TransportHandlers): void;
  /**
   * Sends a peer the messages that all groups have queued for it in this turn of the event loop.
   * The caller does not change the messages afterwards.
   */
  send(to: NodeId, messages: readonly Message[]): void;
  /**
   * Returns why a peer is unreachable, or `undefined` if no problem is known. `RaftNode.describe`
   * shows the result.
   */
  problemWith?(peer: NodeId): string | undefined;
  /** Closes the transport, which then delivers no more messages. */
  close(): Promise<void>;
}

/** Connects nodes in one process, for tests and examples. Messages are passed without copying. */
export class InProcessHub {
  readonly #nodes: Map<NodeId, TransportHandlers> = new Map();

  /** Creates the transport for the node `self`. */
  transport(environment: Pick<Environment, "clock">, self: NodeId): RaftTransport {
    const nodes = this.#nodes;
    return {
      start: (handlers) => void nodes.set(self, handlers),
      send: (to, messages) => {
        environment.clock.defer(() => {
          if (nodes.has(self)) nodes.get(to)?.received(messages);
        });
      },
      close: () => {
        nodes.delete(self);
        for (const handlers of nodes.values()) {
          environment.clock.defer(() => handlers.peerLost(self));
        }
        return Promise.resolve();
      },
    };
  }
}
