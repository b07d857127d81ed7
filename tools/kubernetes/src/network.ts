import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "./run.ts";

/** The address of the bridge: of the API server, the name server and every node. */
export const GATEWAY = "10.244.0.1";
export const API_PORT = 6443;
export const KUBELET_PORT = 10_250;
export const SERVICE_RANGE = "10.96.0.0/16";
export const DOMAIN = "cluster.local";

export interface PodNetwork {
  readonly address: string;
  /** The file that holds the pod's network namespace. */
  readonly namespaceFile: string;
  remove(): Promise<void>;
}

/** A bridge that joins the network namespaces of the pods. It has no link to the machine's own network. */
export class Network {
  readonly #folder: string;
  #podCount = 0;

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** Programs that are no pods resolve names as a pod of the namespace `default` does. */
  static async create(folder: string): Promise<Network> {
    await run("ip", "link", "set", "lo", "up");
    // Without an address of its own, a bridge takes that of a port, and changes it when pods come and go.
    await run("ip", "link", "add", "pods", "up", "address", "02:00:00:00:00:01", "type", "bridge");
    await run("ip", "address", "add", `${GATEWAY}/16`, "dev", "pods");
    writeFileSync(join(folder, "resolv.conf"), resolverOf("default"));
    await run("mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
    return new Network(folder);
  }

  /** No address is given twice, so whoever remembers that of a deleted pod fails. */
  async addPod(): Promise<PodNetwork> {
    const number = this.#podCount++;
    const address = `10.244.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`;
    const link = `pod${number}`;
    const namespaceFile = join(this.#folder, "memory", link);
    writeFileSync(namespaceFile, "");
    await run("unshare", `--net=${namespaceFile}`, "ip", "link", "set", "lo", "up");
    const peer = ["peer", "name", "eth0", "netns", namespaceFile];
    await run("ip", "link", "add", link, "up", "master", "pods", "type", "veth", ...peer);
    const inside = `ip address add ${address}/16 dev eth0 && ip link set eth0 up && ip route add default via ${GATEWAY}`;
    await run("nsenter", `--net=${namespaceFile}`, "sh", "-c", inside);
    async function remove(): Promise<void> {
      await run("ip", "link", "delete", link);
      await run("umount", "--lazy", namespaceFile);
    }
    return { address, namespaceFile, remove };
  }
}

/** The text of `/etc/resolv.conf`. */
export function resolverOf(namespace: string): string {
  return `nameserver ${GATEWAY}\nsearch ${namespace}.svc.${DOMAIN} svc.${DOMAIN} ${DOMAIN}\noptions ndots:5\n`;
}
