/** What a server adds to options, quotas and exchanges, so that the pools behind it can give each caller a share. None of it has a form on the wire. */
import type { MemoryQuota } from "./executor.ts";

export interface ShareOwned {
  /** The tenant or account whose shares are used, as `MemoryBudget` takes it. Absent on a server with one account or none. */
  readonly shareOwner?: string | undefined;
}

export interface OwnedQuota extends MemoryQuota, ShareOwned {
  /** Whether the bound is only the owner's share, and no quota that an administrator has set. */
  readonly isShareOnly?: boolean;
}
