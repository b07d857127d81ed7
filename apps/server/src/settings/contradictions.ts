import { isKvsError, withoutCode } from "@kvs/env";
import { parseAddress } from "@kvs/server";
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
    refuse(["electionTimeout", "heartbeatInterval"], "the first is twice the second or more");
  }
  checkTls(config, refuse);
  checkLogin(config, refuse);
  const idle = idleAuditSettings(config);
  if (idle.length > 0) refuse(idle, `there is no audit log without ${SETTINGS.auditDir.path}`);
  checkBackup(config, refuse);
  checkRestore(config, refuse);
  checkStandby(config, refuse);
  if (config.zone && config.zoneFile) refuse(["zone", "zoneFile"], "name one of them");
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
  if (given.length > 1) refuse(given, "the master keys are in one place, name that alone");
  if (given.length === 0 && isGiven("otherKeySource")) {
    refuse(["otherKeySource"], `it wraps no keys; name ${SETTINGS.keySource.path}, too`);
  }
}

function checkBackup(config: ServerConfig, refuse: Refuse): void {
  const { standbyOf = "", restoreFrom = "" } = config;
  const readsTarget = restoreFrom !== "" || (standbyOf !== "" && !isClusterUrl(standbyOf));
  const idle = idleBackupSettings(config).filter(
    (name) => !(readsTarget && name.startsWith("backupKey")),
  );
  if (idle.length > 0) refuse(idle, `there is no backup without ${SETTINGS.backupTo.path}`);
  if (config.backupKeyFile && config.backupKeySource) {
    refuse(
      ["backupKeyFile", "backupKeySource"],
      "the master keys are in one place, name that alone",
    );
  }
}

function checkMode({ mode, clusterNodes, join }: ServerConfig, refuse: Refuse): void {
  if (clusterNodes !== "" && join !== "") {
    refuse(["clusterNodes", "join"], "a node founds a cluster or joins one, name that alone");
  }
  if (mode === "single" && (clusterNodes.includes(",") || join !== "")) {
    refuse(["mode"], "a single server has no other nodes; leave them out, or say cluster");
  }
  if (mode === "cluster" && clusterNodes === "" && join === "") {
    refuse(
      ["mode"],
      `a node of a cluster needs ${SETTINGS.clusterNodes.path} or ${SETTINGS.join.path}`,
    );
  }
}

function checkReadReplica(config: ServerConfig, refuse: Refuse): void {
  const { readReplica, join, backupTo, standbyOf } = config;
  if (readReplica !== true) return;
  if (join === "") refuse(["readReplica"], `name members of its cluster in ${SETTINGS.join.path}`);
  if (standbyOf)
    refuse(["readReplica", "standbyOf"], "a node is one or the other, name that alone");
  if (backupTo) {
    refuse(["readReplica", "backupTo"], "only members back a cluster up; give them the target");
  }
}

function checkAddress({ join, nodeAddress, host }: ServerConfig, refuse: Refuse): void {
  if (join !== "" && nodeAddress === "" && isEverywhere(host)) {
    refuse(["nodeAddress"], `others cannot reach this node at ${host}; say host:port`);
  }
  if (nodeAddress !== "") checkHostAndPort("nodeAddress", nodeAddress, refuse);
}

function checkMongodb(config: ServerConfig, refuse: Refuse): void {
  const { mongodbPort = "off", mongodbAddress = "", port, host, nodeAddress } = config;
  const given = (
    [
      "mongodbAddress",
      "mongodbReplicaSet",
      "mongodbOtherSite",
      "mongodbInsertionOrder",
      "mongodbTestCommands",
    ] as const
  ).filter((name) => config[name]);
  if (mongodbPort === "off" && given.length > 0) {
    refuse(given, `there is no gateway without ${SETTINGS.mongodbPort.path}`);
  }
  if (mongodbPort === port && port !== 0) refuse(["port", "mongodbPort"], "each needs its own");
  if (mongodbAddress !== "") return checkHostAndPort("mongodbAddress", mongodbAddress, refuse);
  const hasAddress = !isEverywhere(host) || nodeAddress !== "" || config.clusterNodes !== "";
  if (given.length > 0 && !hasAddress) {
    refuse(["mongodbAddress"], `drivers cannot reach a replica set at ${host}; say host:port`);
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
