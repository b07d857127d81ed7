import { type Clock, type Trace } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import { type Accounts } from "../accounts/account-view.ts";
import { IDLE_SERVICE, type Service } from "../base/service.ts";
import { type NodeRole } from "../nodes/node-role.ts";
import { backlogService } from "../observe/backlog-health.ts";
import { backupService } from "../observe/backup-health.ts";
import { clockService } from "../observe/clock-health.ts";
import { followerService } from "../observe/follower-health.ts";
import { indexService } from "../observe/index-health.ts";
import { queueMetricsService } from "../observe/queue-metrics.ts";
import { standbyService } from "../observe/standby-health.ts";
import { verifyService } from "../observe/verify-health.ts";
import { type TenantService } from "../tenants/tenant-service.ts";
import { type VerifySchedule } from "../verify/schedule.ts";

export interface ServiceDependencies {
  readonly clock: Clock;
  readonly trace: Trace;
  readonly role: NodeRole;
  readonly databases: DatabaseProvider;
  /** Both are absent on a server whose databases are a program's own. */
  readonly accounts: Accounts | undefined;
  readonly tenants: TenantService | undefined;
  readonly verify: VerifySchedule | undefined;
}

/** The services of a server, in the order in which it calls them. A new service gets a line here. */
export function servicesOf({
  clock,
  trace,
  role,
  databases,
  accounts,
  tenants,
  verify,
}: ServiceDependencies): readonly Service[] {
  return [
    tenants ?? IDLE_SERVICE,
    backlogService(role, trace),
    backupService(role, clock),
    followerService(role),
    standbyService(role),
    verifyService(role, verify),
    indexService(accounts),
    clockService(clock, databases, trace),
    queueMetricsService(clock, accounts),
  ];
}
