/** The messages of the calls `forwardedWrite` and `usage`. */
import { type Principal } from "@kvs/protocol";
import { type Counts, type ReportMark } from "../accounts/tenant-rows.ts";

/** The first question about a write has its `order`. Later ones ask for the result. */
export interface WriteQuestion {
  readonly id: string;
  readonly isKilled?: boolean | undefined;
  readonly order?: SentOrder | undefined;
}

export interface SentOrder {
  readonly principal: Principal;
  readonly client: string;
  readonly database: string;
  readonly collection: string;
  readonly into: string;
  readonly reads: readonly string[];
  readonly bypassValidation: boolean;
  readonly insertionOrder?: boolean | undefined;
  readonly pipeline: Uint8Array;
}

export interface UsageReport extends ReportMark {
  readonly node: string;
  readonly tenants: readonly TenantCounts[];
}

/** The counts of one tenant in a report. The id keeps them from a later tenant of the same name. */
export interface TenantCounts extends Counts {
  readonly name: string;
  readonly id: string;
}
