import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isKvsError } from "@kvs/env";
import { expect, onTestFinished, test } from "vitest";
import { type ConfigSources, SETTINGS, type SettingName, loadConfig } from "../../src/index.ts";

const NOTHING: ConfigSources = { variables: {}, flags: {} };

/** For each setting a good value as people write it, what it comes to, and a bad one. */
const SAMPLES: { readonly [Name in SettingName]: readonly [string, unknown, string] } = {
  host: ["localhost", "localhost", "[]"],
  port: ["0", 0, "65536"],
  insecure: ["true", true, "yes"],
  allowedOrigins: ["http://a.test:3000, *", "http://a.test:3000, *", "a.test"],
  networkCompression: ["zstd", "zstd", "gzip"],
  networkThread: ["on", "on", "two"],
  networkEncryption: ["none", "none", "ssl"],
  tlsCertificateFile: ["n1.pem", "n1.pem", "{}"],
  tlsKeyFile: ["n1.key", "n1.key", "{}"],
  tlsAuthorityFile: ["authority.pem", "authority.pem", "{}"],
  tlsRevokedFile: ["revoked.pem", "revoked.pem", "{}"],
  tlsRequireClientCertificate: ["true", true, "always"],
  httpApi: ["off", "off", "sometimes"],
  console: ["off", "off", "sometimes"],
  mongodbPort: ["27017", 27_017, "on"],
  mongodbAddress: ["db1.example:27017", "db1.example:27017", "[]"],
  mongodbOtherSite: ["w1:27017,w2:27017", "w1:27017,w2:27017", "{}"],
  mongodbReplicaSet: ["rs0", "rs0", "{}"],
  mongodbIsolation: ["snapshot", "snapshot", "read-committed"],
  mongodbInsertionOrder: ["false", false, "maybe"],
  mongodbCommitDelay: ["5ms", 5, "1s"],
  mongodbTestCommands: ["true", true, "maybe"],
  dataDir: ["/tmp/kvs", "/tmp/kvs", "{}"],
  totalMemory: ["2GB", 2 ** 31, "100MB"],
  cachePercent: ["60", 60, "100"],
  memory: ["64MB", 64 << 20, "64 parsecs"],
  requestMemory: ["256MB", 256 << 20, "plenty"],
  pageSize: ["4kb", 4096, "8kb"],
  walSegmentSize: ["1 MB", 1 << 20, "100000"],
  checkpointInterval: ["5m", 300_000, "5 fortnights"],
  history: ["1h", 3_600_000, "400d"],
  historySize: ["2GB", 2 ** 31, "lots"],
  hotKeys: ["off", "off", "warm"],
  shortcutsOff: ["blind-put,leaf-count", "blind-put,leaf-count", "blind-puts"],
  keyFile: ["/etc/kvs/master.keys", "/etc/kvs/master.keys", "[]"],
  keyVariable: ["MASTER", "MASTER", "{}"],
  keySource: ["command pass show kvs", "command pass show kvs", "vault"],
  otherKeySource: ["file old.keys", "file old.keys", "old.keys"],
  compressValues: ["true", true, "a little"],
  compressLog: ["true", true, "1"],
  mode: ["single", "single", "double"],
  nodeId: ["node-7", "node-7", '""'],
  nodeName: ["node7", "node7", "{}"],
  nodeAddress: ["db1.example:5000", "db1.example:5000", "[]"],
  region: ["eu-west", "eu-west", "eu,us"],
  zone: ["1", "1", "eu/a"],
  zoneFile: ["zone", "zone", "{}"],
  preferredRegion: ["eu-west", "eu-west", "eu west"],
  clusterNodes: ["node1=127.0.0.1:5001", "node1=127.0.0.1:5001", "{}"],
  join: ["10.0.0.1:5000", "10.0.0.1:5000", "{}"],
  joinToken: ["abc", "abc", "{}"],
  joinSecretFile: ["secret", "secret", "{}"],
  readReplica: ["false", false, "yes"],
  replicationFactor: ["5", 5, "1"],
  minimumNodes: ["2", 2, "0"],
  maxClusterSize: ["7", 7, "1000"],
  electionTimeout: ["500ms", 500, "5ms"],
  heartbeatInterval: ["20ms", 20, "5ms"],
  leaseReads: ["true", true, "maybe"],
  logEntries: ["500", 500, "many"],
  removeAfter: ["1h", 3_600_000, "soon"],
  logLevel: ["DEBUG", "debug", "loud"],
  logFormat: ["text", "text", "xml"],
  logDir: ["/var/log/kvs", "/var/log/kvs", "{}"],
  slowQuery: ["2s", 2000, "soon"],
  login: ["required", "required", "off"],
  firstAdmin: ["root", "root", "{}"],
  firstAdminPasswordFile: ["password", "password", "{}"],
  adminCertificate: ["operator", "operator", "{}"],
  jwtIssuer: ["https://id.test", "https://id.test", "{}"],
  jwtAudience: ["kvs", "kvs", "{}"],
  jwtAlgorithms: ["ES256", "ES256", '""'],
  jwtKeysFile: ["jwks.json", "jwks.json", "{}"],
  jwtKeysUrl: ["https://id.test/jwks", "https://id.test/jwks", "{}"],
  jwtClockTolerance: ["10s", 10_000, "1h"],
  jwtRolesClaim: ["groups", "groups", '""'],
  jwtRuledDatabase: ["app", "app", "{}"],
  jwtRequiredClaims: ["azp=a", "azp=a", "azp"],
  jwtRefusedClaims: ["sts=pending", "sts=pending", "sts!=pending"],
  visitorDatabase: ["app", "app", "{}"],
  networkAllow: ["127.0.0.0/8", "127.0.0.0/8", "10.0.0.0/33"],
  networkDeny: ["10.0.0.0/8", "10.0.0.0/8", "the office"],
  trustedProxies: ["10.0.0.0/8", "10.0.0.0/8", "the proxy"],
  limitUserRequests: ["100", 100, "-1"],
  limitUserBytes: ["1MB", 1 << 20, "much"],
  limitUserConnections: ["10", 10, "some"],
  limitRuledRequests: ["0", 0, "-1"],
  limitRuledBytes: ["1MB", 1 << 20, "much"],
  limitRuledConnections: ["10", 10, "some"],
  limitRuledQueryTime: ["0", 0, "long"],
  limitRuledWriteSize: ["1MB", 1 << 20, "much"],
  limitRuledWritePerDay: ["1GB", 1 << 30, "much"],
  limitRuledLiveQueries: ["10", 10, "some"],
  limitRuledTransactions: ["10", 10, "1.5"],
  limitRuledLifetime: ["5s", 5000, "25h"],
  limitAddressRequests: ["100", 100, "1.5"],
  limitAddressBytes: ["1MB", 1 << 20, "much"],
  limitAddressConnections: ["10", 10, "some"],
  limitQueryMemory: ["16MB", 16 << 20, "5"],
  limitConnections: ["500", 500, "0"],
  handshakeTimeout: ["5s", 5000, "1ms"],
  idleTimeout: ["5m", 300_000, "1ms"],
  slowSenderTimeout: ["5s", 5000, "1ms"],
  slowReaderTimeout: ["5s", 5000, "1ms"],
  transactionTimeout: ["5s", 5000, "1ms"],
  restoreFrom: ["backups", "backups", "{}"],
  restoreAt: ["2026-03-01T12:00:00Z", "2026-03-01T12:00:00Z", "{}"],
  standbyOf: ["kvs://db1:5000", "kvs://db1:5000", "{}"],
  standbySecretFile: ["secret", "secret", "{}"],
  standbyAuthorityFile: ["ca.pem", "ca.pem", "{}"],
  verifyInterval: ["off", 0, "7"],
  verifyRate: ["2MB", 2 << 20, "1KB"],
  acrossPeersFile: ["peers", "peers", "{}"],
  acrossAuthorityFile: ["ca.pem", "ca.pem", "{}"],
  backupTo: ["s3://backups/shop", "s3://backups/shop", "{}"],
  backupSchedule: ["6h", "6h", "{}"],
  backupKeepFor: ["2d", 172_800_000, "30"],
  backupVerifySchedule: ["7d", "7d", "{}"],
  backupScratchDir: ["scratch", "scratch", "{}"],
  backupKeyFile: ["backup.keys", "backup.keys", "{}"],
  backupKeySource: ["command pass show kvs", "command pass show kvs", "vault"],
  backupHoldSize: ["2GB", 2 ** 31, "5"],
  backupUploadInterval: ["30s", 30_000, "100ms"],
  standbyPollInterval: ["30s", 30_000, "2h"],
  backupTakeOver: ["3", 3, "yes"],
  auditDir: ["audit", "audit", "{}"],
  auditRules: ["read", "read", "everything"],
  auditData: ["keys", "keys", "all"],
  auditSync: ["answer", "answer", "always"],
  auditOnFailure: ["continue", "continue", "stop"],
  auditKeyFile: ["audit.key", "audit.key", "{}"],
  auditFileSize: ["1MB", 1 << 20, "5"],
  auditFileAge: ["1h", 3_600_000, "1s"],
  auditKeepFor: ["2d", 172_800_000, "1m"],
  auditKeepSize: ["1GB", 1 << 30, "5"],
};

const TLS = {
  networkEncryption: "required",
  tlsCertificateFile: "c",
  tlsKeyFile: "k",
  tlsAuthorityFile: "a",
};

const JWT = { jwtIssuer: "i", jwtAudience: "a", jwtKeysFile: "k" };
const BACKUP = { backupTo: "target" };
const AUDIT = { auditDir: "audit" };

/** Settings without which another one is a mistake. */
const NEEDS: { readonly [Name in SettingName]?: ConfigSources["flags"] } = {
  otherKeySource: { keyFile: "master.keys" },
  tlsCertificateFile: { ...TLS, tlsCertificateFile: undefined },
  tlsKeyFile: { ...TLS, tlsKeyFile: undefined },
  tlsAuthorityFile: { ...TLS, tlsAuthorityFile: undefined },
  tlsRevokedFile: TLS,
  adminCertificate: TLS,
  restoreAt: { restoreFrom: "backups" },
  tlsRequireClientCertificate: TLS,
  mongodbAddress: { mongodbPort: "27017" },
  mongodbReplicaSet: { mongodbPort: "27017" },
  mongodbOtherSite: { mongodbPort: "27017" },
  mongodbTestCommands: { mongodbPort: "27017" },
  firstAdmin: { firstAdminPasswordFile: "password" },
  firstAdminPasswordFile: { firstAdmin: "root" },
  jwtIssuer: { ...JWT, jwtIssuer: undefined },
  jwtAudience: { ...JWT, jwtAudience: undefined },
  jwtKeysFile: { ...JWT, jwtKeysFile: undefined },
  jwtKeysUrl: { ...JWT, jwtKeysFile: undefined },
  jwtRuledDatabase: { ...JWT, jwtAudience: undefined },
  jwtRequiredClaims: JWT,
  jwtRefusedClaims: JWT,
  backupSchedule: BACKUP,
  backupKeepFor: BACKUP,
  backupVerifySchedule: BACKUP,
  backupScratchDir: BACKUP,
  backupKeyFile: BACKUP,
  standbySecretFile: { standbyOf: "kvs://db1" },
  standbyAuthorityFile: { standbyOf: "kvss://db1" },
  backupKeySource: BACKUP,
  backupHoldSize: BACKUP,
  backupTakeOver: BACKUP,
  backupUploadInterval: BACKUP,
  standbyPollInterval: { standbyOf: "target" },
  auditRules: AUDIT,
  auditData: AUDIT,
  auditSync: AUDIT,
  auditOnFailure: AUDIT,
  auditKeyFile: AUDIT,
  auditFileSize: AUDIT,
  auditFileAge: AUDIT,
  auditKeepFor: AUDIT,
  auditKeepSize: AUDIT,
};

const NAMES = Object.keys(SETTINGS) as SettingName[];

/** A file with one setting, on its second line. */
function fileWith(name: SettingName, value: string): ConfigSources {
  const [section, ...inner] = SETTINGS[name].path.split(".");
  // Inner sections in one line, so that the setting is on the second of the file.
  const line = inner
    .toReversed()
    .reduce((content, part, depth) => `${part}: ${depth === 0 ? value : `{ ${content} }`}`, "");
  const text = `${section}:\n  ${line}\n`;
  return { ...NOTHING, file: { path: "kvs.yaml", text } };
}

function mistakeOf(sources: ConfigSources): string {
  try {
    loadConfig(sources);
  } catch (error) {
    if (isKvsError(error, "CONFIG_INVALID")) return error.message;
    throw error;
  }
  throw new Error("the configuration was accepted");
}

test("without any source, every setting has its default", () => {
  const config = loadConfig(NOTHING);

  for (const name of NAMES) expect(config[name]).toBe(SETTINGS[name].fallback);
});

test.each(NAMES)("%s is read from the file, the environment and the flags", (name) => {
  const [good, wanted] = SAMPLES[name];
  const flags = NEEDS[name] ?? {};

  expect(loadConfig({ ...fileWith(name, good), flags })[name]).toBe(wanted);
  expect(loadConfig({ flags, variables: { [SETTINGS[name].variable]: good } })[name]).toBe(wanted);
  expect(loadConfig({ ...NOTHING, flags: { ...flags, [name]: good } })[name]).toBe(wanted);
});

test.each(NAMES)("a bad %s is refused, with its name and its line", (name) => {
  const bad = SAMPLES[name][2];

  expect(mistakeOf(fileWith(name, bad))).toMatch(
    new RegExp(`kvs.yaml:2: ${SETTINGS[name].path} (must|is invalid:) `),
  );
});

test("the variables that Kubernetes sets for a Service are no settings", () => {
  const links = ["KVS", "KVS_MONGODB", "KVS_SHOP"].flatMap((service) => [
    [`${service}_SERVICE_HOST`, "10.0.0.11"],
    [`${service}_SERVICE_PORT`, "6000"],
    [`${service}_SERVICE_PORT_CLIENTS`, "6000"],
    [`${service}_PORT`, "tcp://10.0.0.11:6000"],
    [`${service}_PORT_6000_TCP`, "tcp://10.0.0.11:6000"],
    [`${service}_PORT_6000_TCP_PORT`, "6000"],
  ]);
  const variables = Object.fromEntries(links);

  expect(loadConfig({ variables, flags: {} })).toEqual(loadConfig(NOTHING));
  expect(loadConfig({ variables: { ...variables, KVS_PORT: "7000" }, flags: {} }).port).toBe(7000);
});

test("master keys are in one place, and their variable is no unknown setting", () => {
  const twice = { keyFile: "keys", keyVariable: "KVS_SECRETS" };
  expect(mistakeOf({ ...NOTHING, flags: twice })).toContain("set only one source of master keys");
  const variables = { KVS_SECRETS: "main …", KVS_MASTER_KEY: "main …" };
  const flags = { keyVariable: "KVS_SECRETS" };
  expect(loadConfig({ variables, flags }).keyVariable).toBe("KVS_SECRETS");
  expect(mistakeOf({ variables, flags: {} })).toContain("KVS_SECRETS: unknown setting");
});

test("a key source may name variables, stands alone, and is not repeated when it is wrong", () => {
  const keySource = "vault address=https://vault.test key=kvs token_variable=KVS_VAULT";
  const variables = { KVS_VAULT: "…", KVS_OLD: "…" };
  const flags = { keySource, otherKeySource: "variable KVS_OLD" };
  expect(loadConfig({ variables, flags })).toMatchObject(flags);
  expect(mistakeOf({ variables, flags: { ...flags, keyFile: "keys" } })).toContain(
    "only one source",
  );
  expect(mistakeOf({ ...NOTHING, flags: { otherKeySource: "file keys" } })).toContain(
    "without a main key source",
  );
  const wrong = mistakeOf({ ...NOTHING, flags: { keySource: `${keySource} token=hidden` } });
  expect(wrong).toMatch(/--encryption-key-source: .* accepts only these options: address, key, /);
  expect(wrong).not.toContain("hidden");
});

test("a bad value is refused by the name of its variable or flag", () => {
  expect(mistakeOf({ ...NOTHING, variables: { KVS_PORT: "many" } })).toBe(
    "CONFIG_INVALID: the configuration has an error:\n" +
      '  KVS_PORT: network.port must be an integer from 0 to 65535, but got "many"',
  );
  expect(mistakeOf({ ...NOTHING, flags: { memory: "lots" } })).toBe(
    "CONFIG_INVALID: the configuration has an error:\n" +
      '  --memory: storage.memory must be a size such as 64MB (1 MB to 16 GB), but got "lots"',
  );
});

test("flags win over the environment, the environment wins over the file", () => {
  const all: ConfigSources = {
    ...fileWith("port", "1001"),
    variables: { KVS_PORT: "1002" },
    flags: { port: "1003" },
  };

  expect(loadConfig(all).port).toBe(1003);
  expect(loadConfig({ ...all, flags: {} }).port).toBe(1002);
  expect(loadConfig({ ...all, flags: {}, variables: {} }).port).toBe(1001);
  expect(loadConfig({ ...all, flags: {}, variables: { KVS_PORT: "" } }).port).toBe(1001);
});

test("several mistakes are named at once, each on its line", () => {
  const text = [
    "network:",
    "  prot: 5000",
    "  port: -1",
    "storage:",
    "  memory: 0.5KB",
    "log: [json]",
    "sotrage:",
    "  data_dir: x",
  ].join("\n");

  expect(
    mistakeOf({ file: { path: "kvs.yaml", text }, variables: { KVS_PROT: "1" }, flags: {} }),
  ).toBe(
    [
      "CONFIG_INVALID: the configuration has 6 errors:",
      "  kvs.yaml:2: unknown setting network.prot; did you mean network.port?",
      '  kvs.yaml:6: log must contain settings as "name: value" lines',
      "  kvs.yaml:7: unknown setting sotrage; did you mean storage?",
      "  KVS_PROT: unknown setting; did you mean KVS_PORT?",
      "  kvs.yaml:3: network.port must be an integer from 0 to 65535, but got -1",
      '  kvs.yaml:5: storage.memory must be a size such as 64MB (1 MB to 16 GB), but got "0.5KB"',
    ].join("\n"),
  );
});

test("a file that is no YAML is refused with line and column", () => {
  const text = "network:\n  port: 5000\n  port: 5001\n";

  expect(mistakeOf({ ...NOTHING, file: { path: "kvs.yaml", text } })).toBe(
    "CONFIG_INVALID: the configuration has an error:\n  kvs.yaml:3:3: Map keys must be unique",
  );
});

test("a path in double quotes, a setting without its section and a ~ are told with what to write", () => {
  const text = 'port: 5001\nstorage:\n  data_dir: "C:\\data"\n';
  expect(mistakeOf({ ...NOTHING, file: { path: "kvs.yaml", text } })).toContain(
    "kvs.yaml:3:16: Invalid escape sequence \\d; write paths as 'C:\\data' or C:/data",
  );
  expect(mistakeOf({ ...NOTHING, file: { path: "kvs.yaml", text: "port: 5001\n" } })).toContain(
    "unknown setting port; did you mean network.port?",
  );
  expect(mistakeOf(fileWith("dataDir", "~/data"))).toContain(
    'write out the full path instead of "~/data"',
  );
});

test.each<[SettingName, string, unknown]>([
  ["memory", "1.5GB", 1536 << 20],
  ["memory", "512Mi", 512 << 20],
  ["memory", "1 GiB", 1 << 30],
  ["memory", "512m", 512 << 20],
  ["electionTimeout", "0.5s", 500],
  ["mode", "standalone", "single"],
  ["networkCompression", "true", "fast"],
  ["networkCompression", "false", "none"],
])("%s may be written as %s", (name, written, meant) => {
  expect(loadConfig(fileWith(name, written))[name]).toBe(meant);
});

test("encryption: tls means that TLS is required", () => {
  expect(mistakeOf(fileWith("networkEncryption", "tls"))).toContain(
    "must be set when network.encryption is required",
  );
});

test.each<[SettingName, string, string]>([
  ["memory", "1,5GB", "use a decimal point"],
  ["electionTimeout", "150.5", "must be a duration such as 60s"],
  ["dataDir", "${HOME}/kvs", "${HOME}, which only a shell expands"],
  ["dataDir", "$HOME/kvs", "$HOME, which only a shell expands"],
])("%s is refused as %s, with what to write", (name, written, words) => {
  expect(mistakeOf(fileWith(name, written))).toContain(words);
});

test("no-break spaces are blanks up to a value, and stay within one", () => {
  const text = "network:\u00A0\n\u00A0 port:\u00A05001\nstorage:\n  data_dir\u00A0: a\u00A0b\n";

  expect(loadConfig({ ...NOTHING, file: { path: "kvs.yaml", text } })).toMatchObject({
    port: 5001,
    dataDir: "a\u00A0b",
  });
});

test("variables of a file that Windows wrote are read without its line ends", () => {
  const variables = { KVS_PORT: "5001\r", KVS_DATA_DIR: "/data\r" };

  expect(loadConfig({ ...NOTHING, variables })).toMatchObject({ port: 5001, dataDir: "/data" });
});

test("folders with names that are refused or changed now are found, if an earlier program made them", () => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "kvs-names-"));
  for (const name of ["~/data", "data\r"]) mkdirSync(join(folder, name), { recursive: true });
  process.chdir(folder);
  onTestFinished(() => {
    process.chdir(before);
    rmSync(folder, { recursive: true });
  });

  expect(loadConfig(fileWith("dataDir", "~/data")).dataDir).toBe("~/data");
  expect(loadConfig({ ...NOTHING, variables: { KVS_DATA_DIR: "data\r" } }).dataDir).toBe("data\r");
});

test("an empty file and empty sections set nothing", () => {
  for (const text of ["", "# nothing\n", "network:\n", "network:\n  port:\n"]) {
    expect(loadConfig({ ...NOTHING, file: { path: "kvs.yaml", text } }).port).toBe(5000);
  }
});

test("a file that is no map is refused", () => {
  const file = { path: "kvs.yaml", text: "- network\n" };

  expect(mistakeOf({ ...NOTHING, file })).toContain(
    'kvs.yaml:1: the file must contain settings as "name: value" lines',
  );
});

test("an address that others reach needs --insecure", () => {
  const open = fileWith("host", "0.0.0.0");

  expect(mistakeOf(open)).toMatch(/kvs\.yaml:2: network\.host 0\.0\.0\.0 .* pass --insecure/);
  expect(loadConfig({ ...open, flags: { insecure: true } }).host).toBe("0.0.0.0");
  expect(loadConfig(fileWith("host", '"::1"')).host).toBe("::1");
});

test("variables of other programs are left alone", () => {
  expect(loadConfig({ ...NOTHING, variables: { PORT: "x", KVS_URL: "kvs://a" } }).port).toBe(5000);
});

test("host, port and id follow from the node's place in the cluster, unless they are given", () => {
  const variables = { KVS_CLUSTER_NODES: "node1=127.0.0.2:5001" };

  expect(loadConfig({ variables, flags: {} })).toMatchObject({
    host: "127.0.0.2",
    port: 5001,
    nodeId: "node1",
  });
  expect(
    loadConfig({ variables, flags: { host: "127.0.0.1", port: 7, nodeId: "n" } }),
  ).toMatchObject({ host: "127.0.0.1", port: 7, nodeId: "n" });
  expect(loadConfig({ variables: { KVS_NODE_NAME: "n9" }, flags: {} }).nodeId).toBe("n9");
});

test.each([
  ["node1=127.0.0.1:5001,node1=127.0.0.1:5002", "node1", "two nodes have the name node1"],
  ["node1=127.0.0.1:x", "node1", 'invalid address "127.0.0.1:x"'],
  ["node1=127.0.0.1:5001", "node2", "unknown node node2; did you mean node1?"],
  ["node1=10.0.0.1:5001", "node1", "--cluster-nodes: network.host 10.0.0.1 can be reached"],
])("a cluster of %s is refused at %s", (clusterNodes, nodeName, message) => {
  expect(mistakeOf({ variables: {}, flags: { clusterNodes, nodeName } })).toContain(message);
});

test("KVS_NODE_ID says which of the nodes this one is, unless node.name does", () => {
  const clusterNodes = "127.0.0.1:5001,127.0.0.1:5002";
  const config = loadConfig({
    variables: { KVS_NODE_ID: "127.0.0.1:5002", KVS_CLUSTER_NODES: clusterNodes },
    flags: {},
  });

  expect(config).toMatchObject({ nodeName: "127.0.0.1:5002", host: "127.0.0.1", port: 5002 });
});

test("a node that joins without a name is called by its address", () => {
  const flags = { join: "127.0.0.1:5001", port: "5002" };

  expect(loadConfig({ variables: {}, flags }).nodeId).toBe("127.0.0.1:5002");
  expect(loadConfig({ variables: {}, flags: { ...flags, nodeName: "n2" } }).nodeId).toBe("n2");
});

test.each([
  [{ clusterNodes: "a=h:1,b=h:2", nodeName: "a", join: "h:1" }, "creates a cluster or joins one"],
  [{ mode: "single", join: "h:1" }, '"single" cannot be used with other nodes'],
  [{ mode: "cluster" }, 'node.mode: "cluster" requires cluster.nodes or cluster.join'],
  [{ electionTimeout: "100ms", heartbeatInterval: "60ms" }, "at least twice the heartbeat"],
  [
    { join: "h:1", host: "0.0.0.0", insecure: true },
    "other nodes cannot reach this node at 0.0.0.0",
  ],
  [{ readReplica: true }, "cluster.read_replica: requires cluster.join"],
  [{ readReplica: true, join: "h:1", backupTo: "file:///b" }, "replica cannot take backups"],
  [{ readReplica: true, join: "h:1", standbyOf: "kvs://h" }, "a node cannot be both"],
  [{ nodeAddress: "nowhere" }, 'node.address: invalid address "nowhere"'],
])("settings that contradict each other are refused: %o", (flags, message) => {
  expect(mistakeOf({ variables: {}, flags })).toContain(message);
});

test.each([
  [{ tlsKeyFile: "k" }, "cannot be used while network.encryption is none"],
  [{ networkEncryption: "required" }, "network.tls.key_file: must be set"],
  [{ ...TLS, tlsAuthorityFile: "", join: "a:1" }, "authority_file: must be set to verify"],
  [
    { ...TLS, networkEncryption: "optional", tlsRequireClientCertificate: true },
    "could avoid the certificate check",
  ],
  [{ ...TLS, networkEncryption: "optional", host: "0.0.0.0" }, "encryption is not required"],
])("the settings of TLS %j are a mistake", (flags, message) => {
  expect(mistakeOf({ ...NOTHING, flags })).toContain(message);
});

test("a server that requires TLS may listen beyond its machine", () => {
  expect(loadConfig({ ...NOTHING, flags: { ...TLS, host: "0.0.0.0" } }).insecure).toBe(false);
});

test("a region lengthens the election timeout, unless that is given; a zone does not", () => {
  const timeoutWith = (flags: ConfigSources["flags"]): number =>
    loadConfig({ variables: {}, flags }).electionTimeout;

  expect(timeoutWith({ region: "eu" })).toBe(1000);
  expect(timeoutWith({ region: "eu", electionTimeout: "150ms" })).toBe(150);
  expect(timeoutWith({ zone: "a" })).toBe(150);
});
