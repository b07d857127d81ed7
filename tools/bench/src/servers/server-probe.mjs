import { monitorEventLoopDelay } from "node:perf_hooks";

/** How often the probe's timer is meant to fire. The histogram counts from one firing to the next. */
const RESOLUTION_MS = 2;
const NS_PER_MS = 1e6;

// Loaded into the server with `--import`: it asks nothing of the server, and the server knows
// nothing of it. It is JavaScript: once Node.js has stripped types, V8 checks each access to a typed array for a
// detached buffer (`node --trace-protector-invalidation`).
const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
delays.enable();
let turnCpuMaxMs = 0;

/** Measures the processor time between two runs of a timer: how long a client would wait on an idle machine. */
function watchTurns() {
  let before = process.threadCpuUsage();
  setInterval(() => {
    const now = process.threadCpuUsage();
    const micros = now.user + now.system - before.user - before.system;
    before = now;
    turnCpuMaxMs = Math.max(turnCpuMaxMs, micros / 1000);
  }, 1).unref();
}

process.on("message", (message) => {
  if (message === "watch turns") {
    watchTurns();
    return;
  }
  const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage();
  /** @type {import("./probe-reading.ts").ProbeReading} */
  const reading = {
    loopDelayMaxMs: Math.max(0, delays.max / NS_PER_MS - RESOLUTION_MS),
    turnCpuMaxMs,
    rssMaxMb: maxRSS / 1024,
    cpuMicros: userCPUTime + systemCPUTime,
  };
  delays.reset();
  turnCpuMaxMs = 0;
  process.send(reading);
});
process.channel.unref();
