import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "@kvs/server-app/testing";

/**
 * Ports for the nodes whose data are in a folder: free ones at first, then the same at each start, for
 * a cluster remembers where its nodes are.
 *
 * @param folder Made if absent.
 */
export async function keptPorts(folder: string, count: number): Promise<number[]> {
  const path = join(folder, "ports.json");
  if (existsSync(path)) return JSON.parse(readFileSync(path, "utf8")) as number[];
  const ports = await freePorts(count);
  mkdirSync(folder, { recursive: true });
  writeFileSync(path, JSON.stringify(ports));
  return ports;
}
