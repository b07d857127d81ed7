import { type CancelSignal, type HttpRequest, type HttpResponse } from "@kvs/env";
import {
  type AnswerTo,
  type FenceRequest,
  type PromotionResult,
  type StandbyRequest,
  type StandbyStatus,
  protocolError,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";

/**
 * The requests that a node answers about the role of its site. Every call can safely be repeated. promotion.ts has the
 * protocol.
 */
export interface SiteControl {
  status(): StandbyStatus;
  /**
   * Makes this site the primary. It resolves when that is decided; the nodes of a standby then reopen as a cluster.
   *
   * @throws {KvsError} `PROMOTION_REFUSED`, `PROMOTION_UNFINISHED`; `NOT_LEADER` in a fenced cluster.
   */
  promote(options: {
    readonly isForced: boolean;
    readonly isBack: boolean;
    /** Canceled when the caller no longer awaits the answer. */
    readonly signal?: CancelSignal | undefined;
  }): Promise<PromotionResult>;
  /**
   * Makes the primary stop taking writes, so that this standby can be promoted without loss.
   *
   * @returns The timestamp of the fence.
   * @throws {KvsError} `PROMOTION_REFUSED`, `NOT_LEADER`.
   */
  fence(standby: FenceRequest): Promise<Timestamp>;
  /**
   * Makes sure that this standby is never promoted on the strength of the fence at `fenceTs`.
   *
   * @throws {KvsError} as `promote`.
   */
  cancelPromotion(fenceTs: Timestamp, disks: readonly string[]): Promise<void>;
  /**
   * Drops the commits that the primary lacks, and follows it.
   *
   * @returns Whether there were any.
   * @throws {KvsError} `PROMOTION_REFUSED`, `NOT_LEADER`.
   */
  discardDiverged(): Promise<boolean>;
  /** Answers another node of the site; `undefined` for any other request. */
  answerPeer(request: HttpRequest): Promise<HttpResponse> | undefined;
}

const TYPES: ReadonlySet<string> = new Set<StandbyRequest["type"]>([
  "standbyStatus",
  "promote",
  "fence",
  "cancelPromotion",
  "discardDiverged",
]);

export function isStandbyRequest(request: { readonly type: string }): request is StandbyRequest {
  return TYPES.has(request.type);
}

export async function answerStandby(
  site: SiteControl | undefined,
  request: StandbyRequest,
  signal: CancelSignal | undefined,
): Promise<AnswerTo<StandbyRequest> | void> {
  if (site === undefined) {
    throw protocolError("BAD_OPTION", "this server does not support the primary and standby roles");
  }
  if (request.type === "standbyStatus") return site.status();
  if (request.type === "promote") return site.promote({ ...request, signal });
  if (request.type === "fence") return site.fence(request.standby);
  if (request.type === "discardDiverged") return site.discardDiverged();
  return site.cancelPromotion(request.fenceVersion, request.disks);
}
