import { type KvsError } from "@kvs/env";

import { type Role } from "../core/raft-state.ts";
import { type ResultOf, type TypeOf } from "./apply-by-type.ts";
import { type CallOptions } from "./options.ts";

/**
 * One node of a replicated service, as `openService` returns it. Every call works on any node.
 *
 * A call fails with `RAFT_TIMEOUT` if it had no effect within its timeout, and with `RAFT_UNDECIDED` if it may still take
 * effect. Once the node is closed or has failed, calls fail with `RAFT_STOPPED`.
 */
export interface Service<Command = unknown, Result = unknown> extends AsyncDisposable {
  /** The id of the leader, if this node knows one. */
  readonly leader: number | undefined;
  /** Applies a command of `applyByType` on all nodes, and resolves with its function's result. */
  submit<Type extends TypeOf<Command>>(
    command: Command & { readonly type: Type },
    options?: CallOptions,
  ): Promise<ResultOf<Command, Type>>;
  /**
   * Applies a command on all nodes, and resolves with what `apply` returned. By then, a majority has the command on disk.
   *
   * The command is forwarded to the leader, retried across failovers, and applied exactly once. The commands of one node
   * are applied in the order of their calls. If the call fails, the command is applied at most once, and the error's
   * `outcome` says what is known: `"none"`, `"applied"` or `"unknown"`. If `apply` throws a `refusal`, the call rejects with it.
   *
   * @param command A value of at most 16 MiB. It is copied at the call.
   * @example
   * ```ts
   * const total = await service.submit(5, { timeoutMs: 2000 });
   * ```
   */
  submit(command: Command, options?: CallOptions): Promise<Result>;
  /**
   * Calls `read` once this node has applied every command that any node acknowledged before this
   * call, and resolves with the result of `read`. `read` runs between two commands, and must not
   * change the state. Commands do not wait for an asynchronous `read`.
   *
   * @example
   * ```ts
   * const current = await service.read(() => total);
   * ```
   */
  read<T>(read: () => T, options?: CallOptions): Promise<Awaited<T>>;
  /** Resolves with the id of the leader as soon as this node knows one. `submit` and `read` wait for a leader by themselves. */
  waitForLeader(options?: CallOptions): Promise<number>;
  /**
   * Returns the group's status as this node sees it, including the reason why any member is
   * unreachable.
   */
  status(): ServiceStatus;
  /**
   * Saves a snapshot of this node's state, and truncates its log. This also happens automatically
   * after `snapshotBytes` of commands.
   */
  snapshot(): Promise<void>;
  /** Makes the voter `to` the leader. Without `to`, the leader chooses its successor. */
  transferLeadership(to?: number, options?: CallOptions): Promise<void>;
  /**
   * Removes a node from the group, whether or not the node is running. Its id cannot be used again.
   */
  removeMember(node: number, options?: CallOptions): Promise<void>;
  /** Removes this node from the group, and closes it. Its folder can then be deleted. */
  leave(options?: CallOptions): Promise<void>;
  /** Adds a listener for one of the `ServiceEvents`. */
  on<Name extends keyof ServiceEvents>(
    event: Name,
    listener: ServiceEvents<Command, Result>[Name],
  ): this;
  /** Removes a listener. */
  off<Name extends keyof ServiceEvents>(
    event: Name,
    listener: ServiceEvents<Command, Result>[Name],
  ): this;
  /**
   * Stops the node, and releases its port and folder. The node remains a member of the group.
   * Pending calls fail.
   */
  close(): Promise<void>;
}

export interface ServiceEvents<Command = unknown, Result = unknown> {
  /**
   * Fires on every node after it has applied a command, in the order of the commands, with copies
   * of the command and its result. A refused command does not fire it. The state may already
   * include later commands.
   */
  applied(this: void, command: Command, result: Result): void;
  /**
   * Fires when a snapshot has replaced the state. `applied` does not fire for the
   * commands in the snapshot.
   */
  restored: () => void;
  /**
   * Fires when this node learns of a new leader, and fires with `undefined` when no leader is
   * known.
   */
  leader: (leader: number | undefined) => void;
  /**
   * Fires when the node has stopped because its disk or its state machine failed, or because it was
   * removed. Call `close` afterwards.
   */
  error: (error: KvsError) => void;
}

export interface ServiceStatus {
  readonly self: number;
  readonly role: Role;
  readonly leader: number | undefined;
  readonly term: number;
  /**
   * The index of the last log entry that this node knows to be committed. An entry holds many
   * commands.
   */
  readonly commitIndex: number;
  /** The index of the last log entry that this node has applied. */
  readonly appliedIndex: number;
  /**
   * The term of the last entry in this node's log. If a majority of the nodes is lost, call
   * `recoverService` on the node with the highest `lastTerm`. Break a tie by the highest
   * `lastIndex`.
   */
  readonly lastTerm: number;
  /** The index of the last entry in this node's log. */
  readonly lastIndex: number;
  /** The group's members, as this node knows them. */
  readonly members: readonly MemberStatus[];
  /** The error that stopped the node, or `undefined` if the node has not failed. */
  readonly failure: KvsError | undefined;
}

export interface MemberStatus {
  readonly id: number;
  readonly address: string | undefined;
  /** Whether the member votes. It is false while a new node catches up. */
  readonly isVoter: boolean;
  /** Why this node cannot reach the member; `undefined` if no problem is known. */
  readonly problem: string | undefined;
}
