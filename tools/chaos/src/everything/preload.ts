/**
 * Node.js loads this file before an unchanged `kvs-server` of any release.
 *
 * 1. The server's connections to other nodes go through the proxies of its host, where they can be cut.
 * 2. On SIGUSR2, the process reads by how much its wall clock is to be wrong, collects its garbage, and writes a `Reading`.
 */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { Socket } from "node:net";

export interface PreloadSettings {
  /** The port of the proxy for the port of each other node. */
  readonly proxyPorts: Readonly<Record<string, number>>;
  readonly clockFile: string;
  readonly readingFile: string;
}

export interface Reading {
  /** The heap and the buffers that have survived a full collection. */
  readonly liveBytes: number;
  readonly residentBytes: number;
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

const trueNow = Date.now;
let offsetMs = 0;
Date.now = (): number => trueNow() + offsetMs;

process.on("SIGUSR2", () => {
  const { clockFile, readingFile } = settings;
  offsetMs = Number(readFileSync(clockFile, "utf8"));
  // The buffers that one collection finds dead are only subtracted by the next.
  gc!();
  gc!();
  const { heapUsed, external, rss } = process.memoryUsage();
  const reading: Reading = { liveBytes: heapUsed + external, residentBytes: rss };
  writeFileSync(`${readingFile}.part`, JSON.stringify(reading));
  renameSync(`${readingFile}.part`, readingFile);
});
