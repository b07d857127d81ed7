/**
 * Node.js loads this file before an unchanged `kvs-server` of any release.
 *
 * 1. The server's connections to other nodes go through the proxies of its host, where they can be cut.
 *    The main thread opens them, also in a server with a network thread.
 * 2. On SIGUSR2, the process reads its `Distortions`, collects its garbage, and writes a `Reading`.
 */
import fs, { readFileSync, renameSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Socket } from "node:net";

export interface PreloadSettings {
  /** The port of the proxy for the port of each other node. */
  readonly proxyPorts: Readonly<Record<string, number>>;
  readonly distortionsFile: string;
  readonly readingFile: string;
}

export interface Distortions {
  /** By how much the wall clock is wrong. Default: 0. */
  readonly clockOffsetMs?: number;
  /** How much longer each read at a position of a file takes. Default: 0. */
  readonly readDelayMs?: number;
}

export interface Reading {
  /** The heap and the buffers that have survived a full collection. */
  readonly liveBytes: number;
  readonly residentBytes: number;
  /** Since the process started. */
  readonly delayedReads: number;
}

const settings = JSON.parse(process.env["CHAOS_PRELOAD"]!) as PreloadSettings;

Socket.prototype.connect = new Proxy(Reflect.get(Socket.prototype, "connect"), {
  apply(connect, socket, parameters: unknown[]): unknown {
    // `net.connect` passes its arguments on as one list.
    const options = parameters.flat()[0] as { port: number | string };
    const proxyPort = settings.proxyPorts[options.port];
    if (proxyPort !== undefined) options.port = proxyPort;
    return Reflect.apply(connect, socket, parameters);
  },
});

let distortions: Distortions = {};
let delayedReads = 0;

const trueNow = Date.now;
Date.now = (): number => trueNow() + (distortions.clockOffsetMs ?? 0);

for (const name of ["read", "readSync"] as const) {
  const delayed = new Proxy(fs[name], {
    apply(original, self, parameters: unknown[]): unknown {
      const { readDelayMs = 0 } = distortions;
      const position = parameters[4];
      if (readDelayMs > 0 && typeof position === "number" && position >= 0) {
        delayedReads++;
        if (name === "readSync") {
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, readDelayMs);
        } else {
          // The bytes are read at once, so the file can change before the caller gets them.
          const callback = parameters.pop() as (...results: unknown[]) => void;
          parameters.push((...results: unknown[]) => setTimeout(callback, readDelayMs, ...results));
        }
      }
      return Reflect.apply(original, self, parameters);
    },
  });
  Reflect.set(fs, name, delayed);
}
syncBuiltinESMExports();

process.on("SIGUSR2", () => {
  const { distortionsFile, readingFile } = settings;
  distortions = JSON.parse(readFileSync(distortionsFile, "utf8")) as Distortions;
  // The buffers that one collection finds dead are only subtracted by the next.
  gc!();
  gc!();
  const { heapUsed, external, rss } = process.memoryUsage();
  const reading: Reading = { liveBytes: heapUsed + external, residentBytes: rss, delayedReads };
  writeFileSync(`${readingFile}.part`, JSON.stringify(reading));
  renameSync(`${readingFile}.part`, readingFile);
});
