import type { Explanation, PlanDescription } from "@kvs/protocol";
import { describePlan, summaryOf } from "./describe-plan.ts";
import { FallbackReader } from "./fallback-reader.ts";
import { type Plans, isOrderScan, isScan, positionScanOf } from "./index-plan.ts";
import { PlanReader, type PlanReaderDependencies, type Step } from "./plan-reader.ts";
import type { Choice, Planner } from "./planner.ts";

/** The way in which one query reads its collection. */
export interface AccessPath {
  /** Whether the documents come in the order of the query. */
  readonly isSorted: boolean;
  /** Whether it reads all documents in the order of their ids or of their insertion, or in its reverse. */
  readonly isScan: boolean;
  /** The indexes that it reads, and how. */
  readonly plans: Plans;
  /** Begins to read. Close the reader. */
  open(deps: PlanReaderDependencies): DocumentReader;
  /** For the log of slow queries. It estimates nothing. */
  describe(): PlanDescription;
  explain(): Promise<ExplainedPath>;
}

export type ExplainedPath = Pick<Explanation, "plan" | "rejectedPlans" | "isCached" | "buckets">;

/** Gives the documents that may match, each once, in short steps. `PlanReader` describes the members. */
export type DocumentReader = Pick<
  PlanReader,
  "counted" | "heldBytes" | "isAtEnd" | "isScanning" | "close"
> &
  Partial<Pick<PlanReader, "positionDirection">> & {
    next(): Step | undefined | Promise<Step | undefined>;
  };

/** Reads ranges of indexes, or of the documents themselves. */
export class PlannedPath implements AccessPath {
  readonly #choice: Choice;
  readonly #planner: Planner;
  readonly #isForced: boolean;

  /** @param isForced Whether a hint or an operator has left the planner no choice. */
  constructor(choice: Choice, planner: Planner, isForced: boolean) {
    this.#choice = choice;
    this.#planner = planner;
    this.#isForced = isForced;
  }

  get isSorted(): boolean {
    return this.#choice.plans[0]!.isSorted;
  }

  get isScan(): boolean {
    const { plans } = this.#choice;
    return plans.length === 1 && isScan(plans[0]!);
  }

  get plans(): Plans {
    return this.#choice.plans;
  }

  open(deps: PlanReaderDependencies): DocumentReader {
    const plan = this.#choice.plans[0]!;
    const { rows, space } = deps.view;
    const byPosition = rows.shortcuts["sort-by-position"];
    if (isOrderScan(plan) && !plan.isSorted && byPosition.isOn) {
      byPosition.noteTaken();
      return new PlanReader({ plans: [positionScanOf(plan, space)], isCached: false }, deps);
    }
    const Reader = this.#choice.fallback === undefined ? PlanReader : FallbackReader;
    return new Reader(this.#choice, deps);
  }

  describe(): PlanDescription {
    return describePlan({ ...this.#choice, rows: 0 });
  }

  async explain(): Promise<ExplainedPath> {
    const [choice, planner] = [this.#choice, this.#planner];
    const plan = describePlan({ ...choice, ...(await planner.estimate(choice.plans)) });
    const all = this.#isForced ? [] : (await planner.alternatives()).map(describePlan);
    return {
      plan,
      rejectedPlans: all.filter((other) => identityOf(other) !== identityOf(plan)),
      isCached: choice.isCached,
    };
  }
}

/** Tells the plans of one query apart. Plans on different parts of one index differ only in their fields. */
function identityOf(plan: PlanDescription): string {
  const fields = new Set(plan.reads.flatMap(({ bounds }) => Object.keys(bounds)));
  return [summaryOf(plan), ...fields].join();
}
