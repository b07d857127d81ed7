import { type Clock, type Trace } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import { IDLE_SERVICE, type Service, type ServiceHealth } from "../base/service.ts";

/** A lead can last for years after the clock was corrected, so only a new one is a warning. */
const WARNING_MS = 3_600_000;

/** The state of the system clock, in `GET /health`. */
export interface ClockHealth {
  /** How far the commit time is ahead of the system clock. */
  readonly lead_seconds: number;
  /** How far the system clock is ahead of the other members' clocks. Negative if it is behind. */
  readonly error_seconds: number;
}

/** Reports a system clock that is behind the newest commit, or differs from the cluster's. */
export function clockService(clock: Clock, databases: DatabaseProvider, trace: Trace): Service {
  if (databases.clockLeadMs === undefined) return IDLE_SERVICE;
  let noticedMs: number | undefined;
  let isWrong = false;
  const leadSeconds = (): number => {
    const leadMs = databases.clockLeadMs!();
    noticedMs = leadMs === 0 ? undefined : (noticedMs ?? clock.monotonicMs());
    return Math.round(leadMs / 1000);
  };
  const errorSeconds = (): number => {
    const errorMs = databases.clockErrorMs?.() ?? 0;
    if (errorMs !== 0 && !isWrong) {
      const message = "the system clock differs from those of the other members; check it";
      trace.event("warn", "server.clock", message, { errorMs });
    }
    isWrong = errorMs !== 0;
    return Math.round(errorMs / 1000);
  };
  const health = (): ServiceHealth | undefined => {
    const details: ClockHealth = { lead_seconds: leadSeconds(), error_seconds: errorSeconds() };
    if (noticedMs === undefined && !isWrong) return undefined;
    const isNew = isWrong || clock.monotonicMs() - noticedMs! < WARNING_MS;
    return { name: "clock", check: isNew ? "warn" : "ok", details };
  };
  return {
    ...IDLE_SERVICE,
    addMetrics(registry) {
      registry.gauge("kvs_clock_lead_seconds", leadSeconds);
      registry.gauge("kvs_clock_error_seconds", errorSeconds);
    },
    health,
    sweep: () => void health(),
  };
}
