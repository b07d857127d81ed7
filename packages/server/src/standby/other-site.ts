import {
  type Environment,
  type KvsError,
  isKvsError,
  within,
  withoutCode,
} from "@kvs/env/internal";
import {
  type AnswerTo,
  type RequestOf,
  type StandbyRequest,
  type StandbyStatus,
} from "@kvs/protocol";
import { type CommitSource } from "../follow/commit-source.ts";
import { supersedes } from "../timelines/history.ts";
import { refused } from "./promotion.ts";

/** The timeout of requests that change the other site. It is long, because a cancellation runs ballots. */
const CHANGE_MS = 30_000;

/** What `--standby-of` names: the nodes of a cluster, or a backup target. */
export interface OtherSite {
  /** Its URL, without credentials. */
  readonly name: string;
  /** Makes a source for each of its addresses. Each call gives new ones, which the caller closes. */
  sources(): readonly SiteSource[];
}

export interface SiteSource extends CommitSource {
  /** As `NodeSource.ask`. A backup target lacks it. */
  ask?<R extends StandbyRequest | RequestOf<"verifyReport">>(
    request: R,
    timeoutMs?: number,
  ): Promise<AnswerTo<R>>;
}

/** The role and position of the other site. A backup target counts as a primary. */
export type OtherState = Pick<StandbyStatus, "role" | "history" | "version">;

/** Asks the other site. It contacts the configured addresses only, and follows no hint to a leader. */
export class OtherSiteClient {
  readonly name: string;
  readonly sources: readonly SiteSource[];

  constructor(site: OtherSite) {
    this.name = site.name;
    this.sources = site.sources();
  }

  get isTarget(): boolean {
    return this.sources.every((source) => source.ask === undefined);
  }

  /**
   * Asks all nodes, and returns the state of the most advanced one among those that answer within `patienceMs` of the
   * first.
   *
   * @throws {KvsError} if none does.
   */
  async state({ clock }: Environment, patienceMs = 250): Promise<OtherState> {
    const states: OtherState[] = [];
    const asked = this.sources.map(async (source) => void states.push(await stateOf(source)));
    await firstOf(asked);
    await within(clock, patienceMs, Promise.allSettled(asked));
    // Superseded nodes are dropped first, because a node that a promotion left out may have more timelines than the new
    // primary.
    const current = states.filter(
      (each) => !states.some(({ history }) => supersedes(history, each.history)),
    );
    return (current.length > 0 ? current : states).toSorted(
      (a, b) => b.history.length - a.history.length || b.version - a.version,
    )[0]!;
  }

  /** Asks all addresses at once, so that one which hangs costs no time. @throws {KvsError} if none succeeds. */
  ask<R extends StandbyRequest>(request: R): Promise<AnswerTo<R>> {
    if (this.isTarget)
      return Promise.reject(
        refused("the other site is a backup target, which cannot handle requests"),
      );
    return firstOf(this.sources.map((source) => source.ask!(request, CHANGE_MS)));
  }

  /**
   * Like `ask`, but tries one address after the other. Use it for a request that every node would act on, not only a
   * leader.
   */
  async askInTurn<R extends StandbyRequest>(request: R): Promise<AnswerTo<R>> {
    let failure: KvsError = refused(
      "the other site is a backup target, which cannot handle requests",
    );
    for (const source of this.sources) {
      try {
        if (source.ask !== undefined) return await source.ask(request, CHANGE_MS);
      } catch (error) {
        if (!isKvsError(error) || error.code === "PROMOTION_REFUSED") throw error;
        failure = error;
      }
    }
    throw failure;
  }

  async close(): Promise<void> {
    await Promise.all(this.sources.map((source) => source.close()));
  }
}

/** Returns the message of a `KvsError`, and rethrows any other error, which is a bug. */
export function causeOf(error: unknown): string {
  if (!isKvsError(error)) throw error;
  return withoutCode(error);
}

async function stateOf(source: SiteSource): Promise<OtherState> {
  if (source.ask !== undefined) return source.ask({ type: "standbyStatus" });
  const { history, newestTs } = await source.head();
  return { role: "primary", history, version: newestTs };
}

/**
 * Returns the first success. If all attempts fail, it throws the most informative failure: a bug before a final
 * refusal, that before a retryable one, and a network error last.
 */
async function firstOf<T>(attempts: readonly Promise<T>[]): Promise<T> {
  try {
    return await Promise.any(attempts);
  } catch (error) {
    const errors = (error as AggregateError).errors as unknown[];
    throw errors.toSorted((a, b) => rank(a) - rank(b))[0];
  }
}

function rank(error: unknown): number {
  return isKvsError(error) ? Number(error.retryable) + Number(error.code.startsWith("NET_")) : -1;
}
