import { randomUUID } from "node:crypto";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type {
  V1ConfigMap,
  V1Container,
  V1EnvVarSource,
  V1Pod,
  V1Secret,
  V1SecretProjection,
  V1Volume,
  V1VolumeProjection,
} from "@kubernetes/client-node";
import { type Api } from "./api.ts";
import { run } from "./run.ts";
import { type Volumes } from "./volumes.ts";

type Kind = "Secret" | "ConfigMap";
/** A path in its volume, the content in base64, and the mode if it has its own. */
type File = readonly [path: string, content: string, mode?: number | undefined];

/** What a pod takes from other objects: its volumes and its environment. Methods throw while an object is missing. */
export class PodFiles {
  readonly #api: Api;
  readonly #volumes: Volumes;
  readonly #objects: Record<Kind, ReadonlyMap<string, V1Secret | V1ConfigMap>>;
  /** By the pod's id. */
  readonly #tokens = new Map<string, string>();
  /** What each folder holds, as JSON. */
  readonly #written = new Map<string, string>();

  private constructor(
    api: Api,
    volumes: Volumes,
    objects: Record<Kind, ReadonlyMap<string, V1Secret | V1ConfigMap>>,
  ) {
    this.#api = api;
    this.#volumes = volumes;
    this.#objects = objects;
  }

  static async start(api: Api, volumes: Volumes): Promise<PodFiles> {
    return new PodFiles(api, volumes, {
      Secret: await api.watch("/api/v1/secrets"),
      ConfigMap: await api.watch("/api/v1/configmaps"),
    });
  }

  /** @returns the folder of each volume, by its name. */
  async mount(pod: V1Pod, podFolder: string): Promise<Map<string, string>> {
    const group = pod.spec!.securityContext?.fsGroup;
    const folders = new Map<string, string>();
    for (const { name, persistentVolumeClaim: claim, hostPath, emptyDir } of pod.spec!.volumes ??
      []) {
      let folder = hostPath?.path ?? join(podFolder, "volumes", name);
      if (claim !== undefined)
        folder = this.#volumes.folderOf(pod.metadata!.namespace!, claim.claimName);
      mkdirSync(folder, { recursive: true });
      if (emptyDir !== undefined) chmodSync(folder, 0o777);
      if (claim !== undefined && group !== undefined) await giveToGroup(folder, group);
      folders.set(name, folder);
    }
    await this.update(pod, podFolder);
    return folders;
  }

  /** Writes the Secrets and ConfigMaps that have changed. */
  async update(pod: V1Pod, podFolder: string): Promise<void> {
    for (const volume of pod.spec!.volumes ?? []) {
      const { sources, defaultMode } = projectionOf(volume);
      if (sources.length === 0) continue;
      const files: File[] = [];
      for (const source of sources) files.push(...(await this.#filesOf(pod, source)));
      const folder = join(podFolder, "volumes", volume.name);
      if (this.#written.get(folder) === JSON.stringify(files)) continue;
      replaceFiles(folder, files, defaultMode, pod.spec!.securityContext?.fsGroup);
      this.#written.set(folder, JSON.stringify(files));
    }
  }

  environmentOf(pod: V1Pod, { envFrom = [], env = [] }: V1Container): Record<string, string> {
    const variables: Record<string, string> = {};
    for (const { prefix = "", secretRef, configMapRef } of envFrom) {
      const data = this.#dataOf(
        pod,
        secretRef ? "Secret" : "ConfigMap",
        secretRef ?? configMapRef!,
      );
      for (const [name, content] of data) variables[prefix + name] = decode(content);
    }
    for (const { name, value = "", valueFrom } of env) {
      const found = valueFrom ? this.#valueOf(pod, valueFrom) : expand(value, variables);
      if (found !== undefined) variables[name] = found;
    }
    return variables;
  }

  #valueOf(pod: V1Pod, source: V1EnvVarSource): string | undefined {
    if (source.fieldRef !== undefined) return fieldOf(pod, source.fieldRef.fieldPath);
    const reference = source.secretKeyRef ?? source.configMapKeyRef;
    if (reference === undefined) throw new Error(`${JSON.stringify(source)} is not supported here`);
    const kind = source.secretKeyRef === undefined ? "ConfigMap" : "Secret";
    const { name = "", key, optional = false } = reference;
    const [file] = this.#itemsOf(pod, kind, { name, optional, items: [{ key, path: key }] });
    return file && decode(file[1]);
  }

  async #filesOf(pod: V1Pod, source: V1VolumeProjection): Promise<File[]> {
    const { secret, configMap, downwardAPI, serviceAccountToken } = source;
    if (secret !== undefined) return this.#itemsOf(pod, "Secret", secret);
    if (configMap !== undefined) return this.#itemsOf(pod, "ConfigMap", configMap);
    if (serviceAccountToken !== undefined)
      return [[serviceAccountToken.path, encode(await this.#tokenOf(pod))]];
    return downwardAPI!.items!.map(({ path, fieldRef, mode }) => [
      path,
      encode(fieldOf(pod, fieldRef!.fieldPath)),
      mode,
    ]);
  }

  #itemsOf(pod: V1Pod, kind: Kind, source: V1SecretProjection): File[] {
    const data = this.#dataOf(pod, kind, source);
    if (source.items === undefined) return [...data];
    return source.items.flatMap(({ key, path, mode }): File[] => {
      if (data.has(key)) return [[path, data.get(key)!, mode]];
      if (source.optional === true) return [];
      throw new Error(`the ${kind} ${source.name} has no key ${key}`);
    });
  }

  /** Each key with its content in base64. */
  #dataOf(pod: V1Pod, kind: Kind, { name, optional }: V1SecretProjection): Map<string, string> {
    const object = this.#objects[kind].get(`${pod.metadata!.namespace}/${name}`);
    if (object === undefined && optional !== true)
      throw new Error(`the ${kind} ${name} is missing`);
    const entries = Object.entries(object?.data ?? {});
    return new Map(entries.map(([key, value]) => [key, kind === "Secret" ? value : encode(value)]));
  }

  /** The token of the pod's service account, which ends with the pod. */
  async #tokenOf({ metadata, spec }: V1Pod): Promise<string> {
    const { namespace, name, uid = "" } = metadata!;
    if (!this.#tokens.has(uid)) {
      const { status } = await this.#api.create<{ status: { token: string } }>(
        `/api/v1/namespaces/${namespace}/serviceaccounts/${spec!.serviceAccountName}/token`,
        {
          spec: {
            expirationSeconds: 86_400,
            boundObjectRef: { apiVersion: "v1", kind: "Pod", name, uid },
          },
        },
      );
      this.#tokens.set(uid, status.token);
    }
    return this.#tokens.get(uid)!;
  }
}

/** Replaces `$(NAME)` by its value, if it has one. `$$` is a dollar sign. */
export function expand(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replaceAll(/\$\$|\$\(([^)]+)\)/g, (whole, name?: string) =>
    name === undefined ? "$" : (variables[name] ?? whole),
  );
}

/** Every volume of files is a projection with one source or several. */
function projectionOf(volume: V1Volume): { sources: V1VolumeProjection[]; defaultMode: number } {
  const { secret, configMap, downwardAPI, projected } = volume;
  const { defaultMode = 0o644 } = secret ?? configMap ?? downwardAPI ?? projected ?? {};
  const sources = [...(projected?.sources ?? [])];
  if (secret !== undefined)
    sources.push({ secret: Object.assign({ name: secret.secretName! }, secret) });
  if (configMap !== undefined) sources.push({ configMap });
  if (downwardAPI !== undefined) sources.push({ downwardAPI });
  return { sources, defaultMode };
}

/** As the kubelet does it: each name is a link through `..data`, and one rename of that link changes all files. */
function replaceFiles(
  folder: string,
  files: readonly File[],
  defaultMode: number,
  group?: number,
): void {
  const version = `..${randomUUID()}`;
  mkdirSync(join(folder, version));
  for (const [path, content, mode = defaultMode] of files) {
    const file = join(folder, version, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content, {
      encoding: "base64",
      mode: group === undefined ? mode : mode | 0o440,
    });
    chownSync(file, 0, group ?? 0);
  }
  const before = readdirSync(folder);
  symlinkSync(version, join(folder, "..next"));
  renameSync(join(folder, "..next"), join(folder, "..data"));
  const names = readdirSync(join(folder, version));
  for (const name of names) {
    if (!before.includes(name)) symlinkSync(join("..data", name), join(folder, name));
  }
  for (const name of before) {
    if (![version, "..data", ...names].includes(name))
      rmSync(join(folder, name), { recursive: true });
  }
}

/** What `fsGroup` does to a volume. */
async function giveToGroup(folder: string, group: number): Promise<void> {
  await run("chgrp", "-R", String(group), folder);
  await run("chmod", "-R", "g+rwX", folder);
  await run("chmod", "g+s", folder);
}

/** Of a path such as `status.podIP` or `metadata.labels['name']`. */
function fieldOf(pod: V1Pod, path: string): string {
  const [, steps = "", key] = /^([\w.]+)(?:\['(.+)'\])?$/.exec(path) ?? [];
  let value: unknown = pod;
  for (const step of [...steps.split("."), ...(key === undefined ? [] : [key])]) {
    value = (value as Record<string, unknown> | undefined)?.[step];
  }
  return typeof value === "string" ? value : "";
}

function encode(text: string): string {
  return Buffer.from(text).toString("base64");
}

function decode(content: string): string {
  return Buffer.from(content, "base64").toString();
}
