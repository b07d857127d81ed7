import { spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { existsSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Api, PAUSE_MS } from "./api.ts";
import { API_PORT, GATEWAY, SERVICE_RANGE } from "./network.ts";

const API_URL = `https://${GATEWAY}:${API_PORT}`;
const ETCD_URL = "http://127.0.0.1:2379";
/** The API server makes these, and signs the certificate itself. */
export const CERTIFICATE_FILE = "certs/apiserver.crt";
export const KEY_FILE = "certs/apiserver.key";

/** Starts the four programs, with their logs in `logs/`, and writes the administrator's `kubeconfig`. */
export async function startControlPlane(folder: string): Promise<Api> {
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(join(folder, "accounts.key"), privateKey.export({ type: "pkcs1", format: "pem" }));
  writeFileSync(join(folder, "tokens.csv"), `${token},admin,1,system:masters\n`);
  writeFileSync(join(folder, "kubeconfig"), JSON.stringify(kubeconfigOf(token)));

  start(folder, "etcd", {
    "data-dir": "memory/etcd",
    "listen-client-urls": ETCD_URL,
    "advertise-client-urls": ETCD_URL,
  });
  start(folder, "kube-apiserver", {
    "etcd-servers": ETCD_URL,
    "bind-address": GATEWAY,
    "advertise-address": GATEWAY,
    "secure-port": API_PORT,
    "service-cluster-ip-range": SERVICE_RANGE,
    "cert-dir": "certs",
    "token-auth-file": "tokens.csv",
    "authorization-mode": "RBAC",
    // Some distributions switch this on, and it demands more rights of whoever sets owners.
    "enable-admission-plugins": "OwnerReferencesPermissionEnforcement",
    "service-account-issuer": API_URL,
    "service-account-key-file": "accounts.key",
    "service-account-signing-key-file": "accounts.key",
    "kubelet-preferred-address-types": "InternalIP",
    // `kubectl exec` then reaches the kubelet as a WebSocket, and not as SPDY.
    "feature-gates": "TranslateStreamCloseWebsocketRequests=false",
  });
  while (!existsSync(join(folder, KEY_FILE))) await setTimeout(PAUSE_MS);
  const api = new Api(API_URL, readFileSync(join(folder, CERTIFICATE_FILE), "utf8"), token);
  await api.waitFor("/readyz");

  const client = { kubeconfig: "kubeconfig", "secure-port": 0, "leader-elect": false };
  start(folder, "kube-scheduler", client);
  start(folder, "kube-controller-manager", {
    ...client,
    "service-account-private-key-file": "accounts.key",
    "root-ca-file": CERTIFICATE_FILE,
    "flex-volume-plugin-dir": "plugins",
    "node-monitor-grace-period": "24h",
    // The autoscaler decides as always, but within seconds.
    "horizontal-pod-autoscaler-sync-period": "3s",
    "horizontal-pod-autoscaler-cpu-initialization-period": "10s",
    "horizontal-pod-autoscaler-initial-readiness-delay": "5s",
    "horizontal-pod-autoscaler-downscale-stabilization": "15s",
  });
  return api;
}

function start(folder: string, program: string, flags: Record<string, unknown>): void {
  const log = openSync(join(folder, "logs", `${program}.log`), "a");
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${String(value)}`);
  const env = { PATH: process.env["PATH"] };
  spawn(program, words, { cwd: folder, env, stdio: ["ignore", log, log] }).on("exit", () => {
    throw new Error(`${program} has ended: see logs/${program}.log`);
  });
}

function kubeconfigOf(token: string): object {
  const cluster = { server: API_URL, "certificate-authority": CERTIFICATE_FILE };
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "rig", cluster }],
    users: [{ name: "admin", user: { token } }],
    contexts: [{ name: "rig", context: { cluster: "rig", user: "admin" } }],
    "current-context": "rig",
  };
}
