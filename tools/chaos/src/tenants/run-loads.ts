/**
 * One server of 512 MB with two tenants. The loud one runs one heavy load after the other, while the quiet one makes its calls.
 * `pnpm chaos` judges the outcome, and `pnpm bench` reports the quiet tenant's longest wait.
 */
import { setTimeout as wait } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { builtFile } from "../built-package.ts";
import { ConfinedServer, LOAD_MS, type LoadSize, PATIENCE } from "../confined-server.ts";
import { type ScenarioContext } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";
import { HEAVY_LOADS, type HeavyLoad, storeCommonData } from "./heavy-loads.ts";
import { LoudTenant } from "./loud-tenant.ts";
import { type Login } from "./protocols.ts";
import { QuietTenant } from "./quiet-tenant.ts";

const PASSWORD = "the-password-of-this-run";
/** Where loads run together, the next one joins after so long at the latest. One whose requests are evicted again and again never ends. */
const JOIN_MS = 25_000;
/** Between two calls of the quiet tenant. A wait that begins meanwhile is seen so much too short. */
const PAUSE_MS: Readonly<Record<LoadSize, number>> = { full: 20, least: 250 };
/** At full size, less than the time after which the server ends a slow reader, which would free what the quiet tenant waits for. */
const QUIET_TIMEOUT_MS: Readonly<Record<LoadSize, number>> = { full: 20_000, least: LOAD_MS / 2 };

export interface TenantRunOptions extends Pick<ScenarioContext, "sandbox" | "progress"> {
  readonly size: LoadSize;
  /** The name of the server's folder in the sandbox. */
  readonly folder: string;
  readonly hasNetworkThread?: boolean;
  /** Chooses loads by their names. Default: all. */
  readonly wants?: (name: string) => boolean;
}

export interface TenantRun extends Tally {
  /** Of all calls of the quiet tenant. */
  longestMs: number;
  peakMb: number;
}

export async function runTenantLoads(options: TenantRunOptions): Promise<TenantRun> {
  const { size, progress, wants = () => true } = options;
  const run: TenantRun = { ...emptyTally(), longestMs: 0, peakMb: 0 };
  const server = await ConfinedServer.start(options, {
    ...options,
    // Loading the sources takes 50 MB more, which no user's server pays.
    main: builtFile("main.js"),
    flags: ["--mongodb-port", "0"],
  });
  let root: ConnectedDatabase | undefined;
  let quiet: QuietTenant | undefined;
  try {
    root = await administratorOf(server);
    const loudLogin = await createTenant(server, root, "loud");
    const login = await createTenant(server, root, "quiet");
    quiet = await QuietTenant.start({
      login,
      pauseMs: PAUSE_MS[size],
      timeoutMs: QUIET_TIMEOUT_MS[size],
    });
    for (const load of loadsOf(size, wants)) {
      const tally = emptyTally();
      const loud = new LoudTenant(loudLogin, size, tally);
      const evictionsBefore = server.evictionCount;
      const running = runLoad(load, { loud, quiet, root }, run).catch(
        (error: unknown) => `the load failed: ${String(error)}`,
      );
      const late = wait(LOAD_MS, `the load takes more than ${LOAD_MS} ms`, { ref: false });
      const outcome = await Promise.race([running, late, server.ended]);
      loud.close();
      const failure =
        typeof outcome === "object" ? undefined : ((await server.violation()) ?? outcome!);
      noteEvictions(tally, load, server.evictionCount - evictionsBefore);
      if (typeof outcome === "object")
        progress(`${load.name}: ${describe(outcome.wait, tally)}; peak ${server.peakMb} MB`);
      const texts = failure === undefined ? [...new Set(tally.violations)].slice(0, 3) : [failure];
      run.violations.push(...texts.map((text) => `${load.name}: ${text}`));
      run.acknowledged += tally.acknowledged;
      for (const [name, count] of Object.entries(tally.counts)) note(run, name, count);
      if (failure !== undefined) return run;
    }
    const violation = await server.violation();
    if (violation !== undefined) run.violations.push(violation);
    return run;
  } finally {
    run.peakMb = server.peakMb;
    await quiet?.stop();
    root?.close().catch(() => undefined);
    await server.process.stop("SIGKILL");
  }
}

/** Most loads must not need the server's last resort. Where it is needed, the requests of the loud tenant fail in any way. */
function noteEvictions(tally: Tally, load: HeavyLoad, count: number): void {
  if (count === 0) return;
  note(tally, "evictions", count);
  tally.violations.length = 0;
  if (load.mayBeEvicted !== true) tally.violations.push("the server has evicted the tenant");
}

function loadsOf(size: LoadSize, wants: (name: string) => boolean): HeavyLoad[] {
  const loads = HEAVY_LOADS.filter(({ isOnlyFull }) => size === "full" || isOnlyFull !== true);
  const together: HeavyLoad = {
    name: "all that holds something, together",
    mayBeEvicted: true,
    async run(loud) {
      for (const load of loads.filter(({ holds }) => holds === true))
        await Promise.race([loud.all([load.run(loud)]), wait(JOIN_MS, undefined, { ref: false })]);
    },
  };
  const wanted = [...loads, ...(size === "full" ? [together] : [])].filter(({ name }) =>
    wants(name),
  );
  return [{ name: "imports", run: storeCommonData }, ...wanted];
}

interface Parties {
  readonly loud: LoudTenant;
  readonly quiet: QuietTenant;
  readonly root: ConnectedDatabase;
}

/** Notes in `run` what the quiet tenant has met during the load, and while the server freed what the load had left open. */
async function runLoad(
  load: HeavyLoad,
  { loud, quiet, root }: Parties,
  run: TenantRun,
): Promise<{ readonly wait: string }> {
  await load.run(loud);
  const during = await quiet.report();
  // Cursors and transactions of HTTP and of drivers outlive their connections, but not a suspension.
  loud.stopNoting();
  await root.tenants().suspend(loud.login.name);
  loud.close();
  const after = await quiet.report();
  await root.tenants().resume(loud.login.name);
  const { longestMs, longestCall } = during.longestMs > after.longestMs ? during : after;
  const failures = [...during.failures, ...after.failures].slice(0, 3);
  run.violations.push(...failures.map((text) => `${load.name}: the quiet tenant's ${text}`));
  note(run, "calls of the quiet tenant", during.count + after.count);
  run.longestMs = Math.max(run.longestMs, longestMs);
  return { wait: `the quiet tenant's ${longestCall} took ${Math.round(longestMs)} ms` };
}

function describe(longest: string, { acknowledged, counts }: Tally): string {
  const refusals = Object.entries(counts).map(([name, count]) => `, ${count} ${name}`);
  return `${acknowledged} answers${refusals.join("")}; ${longest}`;
}

async function administratorOf({ process: { url } }: ConfinedServer): Promise<ConnectedDatabase> {
  await using anonymous = await connect(url, PATIENCE);
  await anonymous.users().create("root", { password: PASSWORD, roles: ["admin"] });
  return await connect(url, { user: "root", password: PASSWORD, ...PATIENCE });
}

/** It has no quotas, so only its shares bound it. */
async function createTenant(
  { process }: ConfinedServer,
  root: ConnectedDatabase,
  name: string,
): Promise<Login> {
  await root.tenants().create(name, { password: PASSWORD });
  const apiKey = await root.users().createApiKey(`${name}-key`, { tenant: name, roles: ["admin"] });
  return {
    name,
    password: PASSWORD,
    apiKey,
    port: process.port,
    gatewayPort: process.mongodbPort!,
  };
}
