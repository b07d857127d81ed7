#!/usr/bin/env node
import { spawnSync } from "node:child_process";
import { enableCompileCache } from "node:module";
import { availableParallelism } from "node:os";
import { isAbsolute } from "node:path";
import { fileURLToPath } from "node:url";
import { groupMemoryBytes } from "@kvs/node/control-group/internal";

/**
 * Limits memory for short-lived objects to 48 MB, which saves some 70 MB under load. V8 reads it when a process starts,
 * and the first line of a program cannot hold it everywhere: not every `env` knows -S, and Windows reads no such line.
 *
 * With 12 or 24 MB an import was slower and collections were no shorter. With 72 or 96 MB it was no faster.
 */
const YOUNG_MEMORY_FLAG = "--max-semi-space-size";
const YOUNG_MEMORY_MB = 16;
/**
 * V8 compiles and collects garbage in four threads, however few cores there are. On two cores they kept the main thread
 * from running for up to 66 ms. So one core is left to it: "--v8-pool-size", nodejs.org/api/cli.html.
 */
const THREADS_FLAG = "--v8-pool-size";
const THREADS_DEFAULT = 4;
/**
 * Each read of a page holds one of libuv's threads, and a network volume answers dozens at once.
 * libuv reads the variable when its pool is first used, which loading this module has already done.
 */
const POOL_VARIABLE = "UV_THREADPOOL_SIZE";
const POOL_THREADS = "64";
/**
 * In a control group smaller than this, long buffers that are freed have to go back to the system at once. glibc keeps
 * them, up to 32 MB each, unless the threshold is fixed when the process starts: M_MMAP_THRESHOLD in mallopt(3). After
 * some batches of 30 MB that was 150 MB.
 */
const SMALL_GROUP_BYTES = 4 * 1024 ** 3;
const MMAP_THRESHOLD = "262144";
/**
 * In a group up to this size, shorter buffers go back too: after a burst of values of 200 KB, glibc kept 130 MB. The threshold
 * stays above the 64 KB that Node.js allocates for each read of a socket, because a mapping costs two system calls.
 */
const TINY_GROUP_BYTES = 1024 ** 3;
const TINY_MMAP_THRESHOLD = "73728";
/**
 * Says which process has started anew. The setting for malloc would not: the loader takes it away from a node that has
 * capabilities, such as for low ports (glibc, unsecvars.h).
 */
const ANEW_VARIABLE = "STARTED_ANEW_PID";
const PROBE_MS = 10_000;

startAnewIfNeeded();

// What was compiled is kept beside the program, not in a folder that others can write to: a start
// from sources takes 0.5 s instead of 1.3 s.
enableCompileCache(fileURLToPath(new URL("../node_modules/.cache/compile", import.meta.url)));
const { serve } = await import("./serve.ts");
await serve();

/**
 * Starts this process anew, as the same process, with what can only be set at its start. Where that is not possible, the
 * server runs without.
 *
 * Nothing may handle a signal before: the handler would take it, and be gone with its process.
 */
function startAnewIfNeeded(): void {
  const { env, execArgv, execPath } = process;
  if (!canStartAnew()) return;
  const missing = missingFlags();
  const threshold = env["MALLOC_MMAP_THRESHOLD_"] === undefined ? mmapThreshold() : undefined;
  if (missing.length === 0 && threshold === undefined && env[POOL_VARIABLE] !== undefined) return;

  const flags = [...missing, ...execArgv];
  const parameters = process.argv.slice(1);
  const variables: NodeJS.ProcessEnv = { ...env, [ANEW_VARIABLE]: String(process.pid) };
  variables[POOL_VARIABLE] ??= POOL_THREADS;
  if (threshold !== undefined) variables["MALLOC_MMAP_THRESHOLD_"] = threshold;
  try {
    // If the system refuses, Node.js 26.0 aborts the process, and newer ones print a warning (nodejs/node#62878). So a child tries it first.
    if (!canStart(execPath, [...flags, "--version", ...parameters], variables)) return;
    process.execve?.(execPath, [process.argv0, ...flags, ...parameters], variables);
  } catch {
    // The permissions of Node.js forbid it, or a newer one says so when the system refuses.
  }
}

function missingFlags(): string[] {
  const given = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ").replaceAll("_", "-");
  const threads = Math.max(1, availableParallelism() - 1);
  const flags: string[] = [];
  if (!given.includes(YOUNG_MEMORY_FLAG)) flags.push(`${YOUNG_MEMORY_FLAG}=${YOUNG_MEMORY_MB}`);
  if (!given.includes(THREADS_FLAG) && threads < THREADS_DEFAULT)
    flags.push(`${THREADS_FLAG}=${threads}`);
  return flags;
}

/** A parent with a channel for messages, such as a process manager, would lose that channel. */
function canStartAnew(): boolean {
  const isAnew = process.env[ANEW_VARIABLE] === String(process.pid);
  return !isAnew && process.platform !== "win32" && process.send === undefined;
}

function mmapThreshold(): string | undefined {
  const groupBytes = (process.platform === "linux" ? groupMemoryBytes() : undefined) ?? Infinity;
  if (groupBytes <= TINY_GROUP_BYTES) return TINY_MMAP_THRESHOLD;
  return groupBytes < SMALL_GROUP_BYTES ? MMAP_THRESHOLD : undefined;
}

/** A name without a folder, which is all that Node.js knows where /proc is hidden, is found by a child, and not by execve(2). */
function canStart(file: string, parameters: readonly string[], env: NodeJS.ProcessEnv): boolean {
  if (!isAbsolute(file)) return false;
  return spawnSync(file, parameters, { env, stdio: "ignore", timeout: PROBE_MS }).status === 0;
}
