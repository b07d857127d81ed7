import { type Clock } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import { IDLE_SERVICE, type Service, type ServiceHealth } from "../base/service.ts";

/** A lead can last for years after the clock was corrected, so only a new one is a warning. */
const WARNING_MS = 3_600_000;

/** The lead of the commit time over the system clock, in `GET /health`. */
export interface ClockHealth {
  readonly lead_seconds: number;
}

/** Reports a system clock that is behind the newest commit. */
export function clockService(clock: Clock, databases: DatabaseProvider): Service {
  if (databases.clockLeadMs === undefined) return IDLE_SERVICE;
  let noticedMs: number | undefined;
  const leadSeconds = (): number => {
    const leadMs = databases.clockLeadMs!();
    noticedMs = leadMs === 0 ? undefined : (noticedMs ?? clock.monotonicMs());
    return Math.round(leadMs / 1000);
  };
  const health = (): ServiceHealth | undefined => {
    const details: ClockHealth = { lead_seconds: leadSeconds() };
    if (noticedMs === undefined) return undefined;
    const isNew = clock.monotonicMs() - noticedMs < WARNING_MS;
    return { name: "clock", check: isNew ? "warn" : "ok", details };
  };
  return {
    ...IDLE_SERVICE,
    addMetrics: (registry) => registry.gauge("kvs_clock_lead_seconds", leadSeconds),
    health,
    sweep: leadSeconds,
  };
}
