import { isKvsError } from "@kvs/env";
import { type ClusterWorld } from "./cluster-world.ts";

const BALLAST = "ballast";

/** Takes what is left of a node's disk, but for some bytes. */
export function fillUp(world: ClusterWorld, name: string): void {
  const storage = world.simulation.host(name).storage;
  for (let bytes = 4 << 20; bytes >= 1 << 9; bytes >>= 1) {
    for (let at = 0; ; at++) {
      try {
        storage.writeFile(`${BALLAST}-${bytes}-${at}`, new Uint8Array(bytes).fill(1));
      } catch (error) {
        if (!isKvsError(error, "DISK_FULL")) throw error;
        storage.removeFile(`${BALLAST}-${bytes}-${at}`);
        break;
      }
    }
  }
}

export function giveBack(world: ClusterWorld, name: string): void {
  const storage = world.simulation.host(name).storage;
  for (const path of storage.files()) if (path.startsWith(BALLAST)) storage.removeFile(path);
}
