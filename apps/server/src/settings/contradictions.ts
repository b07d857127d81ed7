import { isKvsError, withoutCode } from "@kvs/env/internal";
import { parseAddress } from "@kvs/server/internal";
import { idleAuditSettings } from "./audit-settings.ts";
import { idleBackupSettings } from "./backup-settings.ts";
import { checkLogin } from "./login-settings.ts";
import { otherGatewaysOf } from "./mongodb-settings.ts";
import { checkRestore } from "./restore-settings.ts";
import { SETTINGS, type ServerConfig, type SettingName } from "./settings.ts";
import { checkStandby, isClusterUrl } from "./standby-settings.ts";
import { checkTls } from "./tls-settings.ts";

/** Settings that are good alone and not together: a line for each mistake. */
export function contradictions(config: ServerConfig): string[] {
  const mistakes: string[] = [];
  const refuse: Refuse = (names, why) => {
    mistakes.push(`${names.map((name) => SETTINGS[name].path).join(" and ")}: ${why}`);
  };
  checkKeys(config, refuse);
  if (config.electionTimeout < 2 * config.heartbeatInterval) {
    refuse(
      ["electionTimeout", "heartbeatInterval"],
      "the election timeout must be at least twice the heartbeat interval",
    );
  }
  checkTls(config, refuse);
  checkLogin(config, refuse);
  const idle = idleAuditSettings(config);
  if (idle.length > 0) refuse(idle, `cannot be used without ${SETTINGS.auditDir.path}`);
  checkBackup(config, refuse);
  checkRestore(config, refuse);
  checkStandby(config, refuse);
  if (config.zone && config.zoneFile) refuse(["zone", "zoneFile"], "set only one of these");
  checkMode(config, refuse);
  checkReadReplica(config, refuse);
  checkAddress(config, refuse);
  checkMongodb(config, refuse);
  for (const address of otherGatewaysOf(config) ?? [])
    checkHostAndPort("mongodbOtherSite", address, refuse);
  return mistakes;
}

type Refuse = (names: readonly SettingName[], why: string) => void;

function checkKeys(config: ServerConfig, refuse: Refuse): void {
  const isGiven = (name: SettingName): boolean => (config[name] ?? "") !== "";
  const given = (["keyFile", "keyVariable", "keySource"] as const).filter(isGiven);
  if (given.length > 1) refuse(given, "set only one source of master keys");
  if (given.length === 0 && isGiven("otherKeySource")) {
    refuse(
      ["otherKeySource"],
      `cannot be used without a main key source; also set ${SETTINGS.keySource.path}`,
    );
  }
}

function checkBackup(config: ServerConfig, refuse: Refuse): void {
  const { standbyOf = "", restoreFrom = "" } = config;
  const readsTarget = restoreFrom !== "" || (standbyOf !== "" && !isClusterUrl(standbyOf));
  const idle = idleBackupSettings(config).filter(
    (name) => !(readsTarget && name.startsWith("backupKey")),
  );
  if (idle.length > 0) refuse(idle, `cannot be used without ${SETTINGS.backupTo.path}`);
  if (config.backupKeyFile && config.backupKeySource) {
    refuse(["backupKeyFile", "backupKeySource"], "set only one source of master keys");
  }
}

function checkMode({ mode, clusterNodes, join }: ServerConfig, refuse: Refuse): void {
  if (clusterNodes !== "" && join !== "") {
    refuse(
      ["clusterNodes", "join"],
      "a node either creates a cluster or joins one; set only one of these",
    );
  }
  if (mode === "single" && (clusterNodes.includes(",") || join !== "")) {
    refuse(
      ["mode"],
      '"single" cannot be used with other nodes; remove them, or set the mode to "cluster"',
    );
  }
  if (mode === "cluster" && clusterNodes === "" && join === "") {
    refuse(["mode"], `"cluster" requires ${SETTINGS.clusterNodes.path} or ${SETTINGS.join.path}`);
  }
}

function checkReadReplica(config: ServerConfig, refuse: Refuse): void {
  const { readReplica, join, backupTo, standbyOf } = config;
  if (readReplica !== true) return;
  if (join === "")
    refuse(
      ["readReplica"],
      `requires ${SETTINGS.join.path}, with members of the cluster to replicate`,
    );
  if (standbyOf)
    refuse(
      ["readReplica", "standbyOf"],
      "a node cannot be both a read replica and a standby node; set only one of these",
    );
  if (backupTo) {
    refuse(
      ["readReplica", "backupTo"],
      "a read replica cannot take backups; set the backup target on the cluster's members",
    );
  }
}

function checkAddress({ join, nodeAddress, host }: ServerConfig, refuse: Refuse): void {
  if (join !== "" && nodeAddress === "" && isEverywhere(host)) {
    refuse(
      ["nodeAddress"],
      `must be set to host:port, because other nodes cannot reach this node at ${host}`,
    );
  }
  if (nodeAddress !== "") checkHostAndPort("nodeAddress", nodeAddress, refuse);
}

function checkMongodb(config: ServerConfig, refuse: Refuse): void {
  const { mongodbPort = "off", mongodbAddress = "", port, host, nodeAddress } = config;
  const given = (
    ["mongodbAddress", "mongodbReplicaSet", "mongodbOtherSite", "mongodbTestCommands"] as const
  ).filter((name) => config[name]);
  if (mongodbPort === "off" && given.length > 0) {
    refuse(given, `cannot be used without ${SETTINGS.mongodbPort.path}`);
  }
  if (mongodbPort === port && port !== 0)
    refuse(["port", "mongodbPort"], "must be different ports");
  if (mongodbAddress !== "") return checkHostAndPort("mongodbAddress", mongodbAddress, refuse);
  const hasAddress = !isEverywhere(host) || nodeAddress !== "" || config.clusterNodes !== "";
  if (given.length > 0 && !hasAddress) {
    refuse(
      ["mongodbAddress"],
      `must be set to host:port, because drivers cannot reach a replica set at ${host}`,
    );
  }
}

function checkHostAndPort(name: SettingName, address: string, refuse: Refuse): void {
  try {
    parseAddress(address);
  } catch (error) {
    if (!isKvsError(error, "SERVER_BAD_CLUSTER")) throw error;
    refuse([name], withoutCode(error));
  }
}

/** Whether the address stands for all of the machine's. */
export function isEverywhere(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}
