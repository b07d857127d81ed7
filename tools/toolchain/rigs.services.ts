/** MinIO, SeaweedFS and Azurite for the rigs of several projects. They listen on loopback, and accept only made-up credentials. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createRequire } from "node:module";
import { type AddressInfo, createServer } from "node:net";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { vi } from "vitest";
import { findLibrary, findProgram } from "./rigs.config.ts";

export const SERVICES = ["MinIO", "SeaweedFS", "Azurite"] as const;

/** Every secret has the word "hidden", so that tests can look for it. */
export const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: "testkey",
  AWS_SECRET_ACCESS_KEY: "hidden-secret",
  AZURE_STORAGE_ACCOUNT: "test",
  AZURE_STORAGE_KEY: "hiddenAA",
};

/** With these, no SDK reads the files of the person who runs the tests, or asks a metadata service. */
export const ISOLATION = {
  AWS_EC2_METADATA_DISABLED: "true",
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  NO_PROXY: "127.0.0.1",
};

/** Removes the variables of both clouds from this process. Returns the function that brings them back. */
export function isolateCredentials(): () => void {
  for (const name of Object.keys(process.env)) {
    if (/^(?:AWS|AZURE)_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined);
  }
  for (const [name, value] of Object.entries(ISOLATION)) vi.stubEnv(name, value);
  return () => void vi.unstubAllEnvs();
}

export function useTestCredentials(): () => void {
  const undo = isolateCredentials();
  for (const [name, value] of Object.entries(CREDENTIALS)) vi.stubEnv(name, value);
  return undo;
}

export interface CloudService {
  readonly endpoint: string;
  /** The URL of a target. The bucket or container `backups` exists. */
  urlOf(path: string): string;
  stop(): Promise<void>;
}

export function s3Url(path: string, endpoint: string): string {
  return `s3://${path}?endpoint=${endpoint}&sdk_dir=${findLibrary("@aws-sdk/client-s3", "3")}`;
}

export function azureUrl(path: string, endpoint: string): string {
  return `azblob://${path}?endpoint=${endpoint}/test&sdk_dir=${findLibrary("@azure/storage-blob", "12")}`;
}

export function requireSdk(name: "@aws-sdk/client-s3" | "@azure/storage-blob") {
  const folder = findLibrary(name, name === "@aws-sdk/client-s3" ? "3" : "12");
  return createRequire(join(folder, "package.json"))(name);
}

/** The process must be under `useTestCredentials`. */
export async function startService(name: (typeof SERVICES)[number]): Promise<CloudService> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-service-"));
  const [port = 0, ...more] = await freePorts(8);
  const endpoint = `http://127.0.0.1:${port}`;
  const [program = "", ...flags] = commandOf(name, folder, port, more);
  const env = {
    ...ISOLATION,
    ...CREDENTIALS,
    HOME: folder,
    MINIO_ROOT_USER: CREDENTIALS.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: CREDENTIALS.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: "off",
    MINIO_BROWSER: "off",
    AZURITE_ACCOUNTS: `test:${CREDENTIALS.AZURE_STORAGE_KEY}`,
  };
  const child = spawn(program, flags, { cwd: folder, env, stdio: ["ignore", "ignore", "pipe"] });
  let log = "";
  child.stderr.on("data", (chunk: Buffer) => (log = (log + chunk.toString()).slice(-2000)));
  const ended = once(child, "close");
  async function stop(): Promise<void> {
    child.kill("SIGKILL");
    await ended;
    await rm(folder, { recursive: true, force: true });
  }
  for (const deadline = Date.now() + 120_000; ; await setTimeout(200)) {
    try {
      await (name === "Azurite" ? makeContainer(endpoint) : makeBucket(endpoint));
      return {
        endpoint,
        stop,
        urlOf: (path) => (name === "Azurite" ? azureUrl : s3Url)(path, endpoint),
      };
    } catch (cause) {
      if (child.exitCode === null && Date.now() < deadline) continue;
      await stop();
      throw new Error(`${name} has not started: ${log}`, { cause });
    }
  }
}

function commandOf(
  name: (typeof SERVICES)[number],
  folder: string,
  port: number,
  more: number[],
): string[] {
  if (name === "MinIO")
    return [findProgram("minio"), "server", join(folder, "data"), `--address=127.0.0.1:${port}`];
  if (name === "Azurite") {
    const program = join(findLibrary("azurite", "3"), "node_modules/.bin/azurite-blob");
    const flags =
      "--blobHost 127.0.0.1 --inMemoryPersistence --disableTelemetry --skipApiVersionCheck --silent";
    return [process.execPath, program, ...flags.split(" "), "--blobPort", `${port}`];
  }
  const ports =
    "s3.port.grpc master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc";
  const flags =
    "server -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=50 -s3 -s3.port.iceberg=0";
  const portFlags = ports.split(" ").map((flag, at) => `-${flag}=${more[at]}`);
  return [
    findProgram("weed"),
    ...flags.split(" "),
    `-dir=${folder}`,
    `-s3.port=${port}`,
    ...portFlags,
  ];
}

async function makeBucket(endpoint: string): Promise<void> {
  const { S3 } = requireSdk("@aws-sdk/client-s3");
  const client = new S3({ endpoint, region: "us-east-1", forcePathStyle: true, maxAttempts: 1 });
  try {
    const { Buckets = [] } = await client.listBuckets({});
    if (Buckets.length === 0) await client.createBucket({ Bucket: "backups" });
    // SeaweedFS answers before it can store anything, and its second write may take 20 seconds.
    for (const Key of ["ready", "ready-again"])
      await client.putObject({ Bucket: "backups", Key, Body: "yes" });
  } finally {
    client.destroy();
  }
}

async function makeContainer(endpoint: string): Promise<void> {
  const { ContainerClient, StorageSharedKeyCredential } = requireSdk("@azure/storage-blob");
  const key = new StorageSharedKeyCredential("test", CREDENTIALS.AZURE_STORAGE_KEY);
  await new ContainerClient(`${endpoint}/test/backups`, key, {
    retryOptions: { maxTries: 1 },
  }).create();
}

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
