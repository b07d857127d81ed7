import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { V1Node, V1PersistentVolume, V1PersistentVolumeClaim } from "@kubernetes/client-node";
import { type Api, repeat, report } from "./api.ts";
import { run } from "./run.ts";

const DRIVER = "folders.kvs.test";
const ZONE = "topology.kubernetes.io/zone";
const VOLUMES = "/api/v1/persistentvolumes";
const UNITS = ["k", "M", "G", "T"];

/**
 * The storage driver of the default class, `standard`. A volume is a file system in memory at `volumes/NAME`, with the size
 * of its claim. Like a disk of a cloud, it grows while it is in use, and belongs to the zone of its first pod unless it is shared.
 */
export class Volumes {
  readonly #api: Api;
  readonly #folder: string;
  readonly #claims: ReadonlyMap<string, V1PersistentVolumeClaim>;
  readonly #mounted = new Set<string>();

  private constructor(
    api: Api,
    folder: string,
    claims: ReadonlyMap<string, V1PersistentVolumeClaim>,
  ) {
    this.#api = api;
    this.#folder = join(folder, "volumes");
    this.#claims = claims;
  }

  static async start(api: Api, folder: string): Promise<Volumes> {
    const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
    await api.create("/apis/storage.k8s.io/v1/storageclasses", {
      metadata: { name: "standard", annotations },
      provisioner: DRIVER,
      volumeBindingMode: "WaitForFirstConsumer",
      allowVolumeExpansion: true,
    });
    const claims = await api.watch<V1PersistentVolumeClaim>("/api/v1/persistentvolumeclaims");
    const existing = await api.watch<V1PersistentVolume>(VOLUMES);
    const volumes = new Volumes(api, folder, claims);
    repeat(async () => {
      for (const claim of claims.values()) await volumes.#serve(claim).catch(report);
      for (const volume of existing.values()) await volumes.#reclaim(volume).catch(report);
    });
    return volumes;
  }

  /** @throws {Error} while the claim has no volume. */
  folderOf(namespace: string, claimName: string): string {
    const claim = this.#claims.get(`${namespace}/${claimName}`);
    if (claim?.status?.phase !== "Bound") throw new Error(`the claim ${claimName} is not bound`);
    return join(this.#folder, claim.spec!.volumeName!);
  }

  async #serve(claim: V1PersistentVolumeClaim): Promise<void> {
    const { metadata, spec, status } = claim;
    const storage = spec!.resources!.requests!["storage"]!;
    const name = spec!.volumeName;
    if (name === undefined) return this.#provision(claim, storage);
    if (status!.phase !== "Bound" || bytesOf(status!.capacity!["storage"]!) >= bytesOf(storage))
      return;
    await run("mount", "-o", `remount,size=${bytesOf(storage)}`, join(this.#folder, name));
    await this.#api.patch(`${VOLUMES}/${name}`, { spec: { capacity: { storage } } });
    const path = `/api/v1/namespaces/${metadata!.namespace}/persistentvolumeclaims/${metadata!.name}`;
    await this.#api.patch(`${path}/status`, { status: { capacity: { storage } } });
  }

  async #provision({ metadata, spec }: V1PersistentVolumeClaim, storage: string): Promise<void> {
    const { uid, namespace, annotations } = metadata!;
    const name = `pvc-${uid}`;
    const nodeName = annotations?.["volume.kubernetes.io/selected-node"];
    if (nodeName === undefined || this.#mounted.has(name)) return;
    const node = await this.#api.get<V1Node>(`/api/v1/nodes/${nodeName}`);
    const zone = { key: ZONE, operator: "In", values: [node.metadata!.labels![ZONE]] };
    const folder = join(this.#folder, name);
    mkdirSync(folder, { recursive: true });
    await run("mount", "-t", "tmpfs", "-o", `size=${bytesOf(storage)},mode=755`, name, folder);
    // A new ext4 is not empty, which surprises programs that want an empty folder.
    mkdirSync(join(folder, "lost+found"), { mode: 0o700 });
    await this.#api.create(VOLUMES, {
      metadata: { name, annotations: { "pv.kubernetes.io/provisioned-by": DRIVER } },
      spec: {
        capacity: { storage },
        accessModes: spec!.accessModes,
        storageClassName: spec!.storageClassName,
        persistentVolumeReclaimPolicy: "Delete",
        claimRef: { namespace, name: metadata!.name, uid },
        csi: { driver: DRIVER, volumeHandle: name },
        nodeAffinity: spec!.accessModes!.includes("ReadWriteMany")
          ? undefined
          : { required: { nodeSelectorTerms: [{ matchExpressions: [zone] }] } },
      },
    });
    this.#mounted.add(name);
  }

  async #reclaim(volume: V1PersistentVolume): Promise<void> {
    const name = volume.metadata!.name!;
    const isFree =
      volume.status?.phase === "Released" &&
      volume.spec?.persistentVolumeReclaimPolicy === "Delete";
    if (!isFree || !this.#mounted.delete(name)) return;
    await run("umount", "--lazy", join(this.#folder, name));
    await this.#api.remove(`${VOLUMES}/${name}`, volume);
  }
}

/** Of a quantity such as `512Mi` or `1G`. */
function bytesOf(quantity: string): number {
  const [, digits, unit = "", binary] = /^([\d.]+)([kKMGT])?(i)?$/.exec(quantity) ?? [];
  if (digits === undefined) throw new Error(`${quantity} is no quantity of bytes`);
  const power = UNITS.indexOf(unit.replace("K", "k")) + 1;
  return Math.ceil(Number(digits) * (binary === undefined ? 1000 : 1024) ** power);
}
