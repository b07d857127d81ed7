/** The shipped dashboard and alert rules against a real Prometheus, which scrapes a real cluster. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePorts } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { MonitoredCluster, scrape } from "./monitored-cluster.ts";

const [PROMETHEUS, PROMTOOL] = [findProgram("prometheus"), findProgram("promtool")];
const shipped = (name: string): string =>
  fileURLToPath(new URL(`../../../monitoring/${name}`, import.meta.url));
const RULES = shipped("prometheus-alerts.yaml");
const ALERTS = readFileSync(RULES, "utf8").match(/(?<=- alert: )\w+/g)!;
const PATIENTLY = { timeout: 240_000, interval: 500 };

/** For each alert: series, with their values during the fault and in good health. `A+B` begins at A, and grows by B a minute. */
const CASES: Readonly<Record<string, readonly (readonly [string, string, string])[]>> = {
  KvsClusterDown: [
    ["up", "0", "0"],
    ['up{instance="n2"}', "0", "1"],
  ],
  KvsNoLeader: [
    ["kvs_cluster_leader_known", "0", "0"],
    ["kvs_cluster_elections_total", "0", "0"],
    ['kvs_cluster_leader_known{instance="n2"}', "0", "1"],
    ['kvs_cluster_elections_total{instance="n2"}', "0", "0"],
  ],
  KvsNodeDown: [["up", "0", "1"]],
  KvsMemberSilent: [['kvs_cluster_member_up{member="n2"}', "0", "1"]],
  KvsMemberLags: [['kvs_cluster_member_lag_entries{member="n2"}', "20000", "300"]],
  KvsFrequentElections: [["kvs_cluster_elections_total", "0+1", "0+0.2"]],
  KvsSurvivalReduced: [["kvs_cluster_survival_reduced", "1", "0"]],
  KvsFollowerFailing: [["kvs_follower_failing", "1", "0"]],
  KvsStandbyFailing: [["kvs_standby_failing", "1", "0"]],
  KvsBackupFailing: [["kvs_backup_failing", "1", "0"]],
  KvsDiskAlmostFull: [
    ["kvs_filesystem_avail_bytes", "4", "6"],
    ["kvs_filesystem_size_bytes", "100", "100"],
  ],
  KvsDiskFillsUp: [["kvs_filesystem_avail_bytes", "1000-1", "2000-1"]],
  KvsDamagedPages: [["kvs_storage_damaged_pages", "1", "0"]],
  KvsSlowDisk: [
    ['kvs_storage_log_sync_seconds_total{log="raft"}', "0+20", "0+5"],
    ['kvs_storage_log_syncs_total{log="raft"}', "0+100", "0+100"],
  ],
  KvsVerifyFailed: [
    ['kvs_verify_verdict{verdict="failed"}', "1", "0"],
    ['kvs_verify_verdict{verdict="incomplete"}', "0", "1"],
  ],
  KvsVerifyIncomplete: [
    ['kvs_verify_verdict{verdict="incomplete"}', "1", "0"],
    ['kvs_verify_verdict{verdict="ok"}', "0", "1"],
  ],
  KvsVerifyOverdue: [
    ["kvs_verify_last_timestamp_seconds", "1", "1+60"],
    ["kvs_verify_interval_seconds", "600", "600"],
    ["process_start_time_seconds", "0+60", "0"],
  ],
  "KvsVerifyOverdue before the first verdict": [
    ["kvs_verify_last_timestamp_seconds", "0", "0"],
    ["kvs_verify_interval_seconds", "600", "600"],
    ["process_start_time_seconds", "0", "5000"],
  ],
  "KvsVerifyOverdue with and without a schedule": [
    ["kvs_verify_last_timestamp_seconds", "1", "1"],
    ["kvs_verify_interval_seconds", "600", "0"],
  ],
  KvsNodeQuarantined: [["kvs_node_quarantined", "1", "0"]],
  KvsNodeDamaged: [["kvs_node_damaged", "1", "0"]],
  KvsOverloaded: [['kvs_errors_total{code="OVERLOADED"}', "0+5", "7"]],
  KvsSlowRequests: [
    ['kvs_request_duration_seconds_bucket{request="put",le="0.5"}', "0+950", "0+995"],
    ['kvs_request_duration_seconds_bucket{request="put",le="1"}', "0+1000", "0+1000"],
    ['kvs_request_duration_seconds_bucket{request="put",le="+Inf"}', "0+1000", "0+1000"],
  ],
  KvsLongTransaction: [["kvs_transaction_oldest_seconds", "1000", "600"]],
  KvsTransactionInDoubt: [["kvs_transaction_in_doubt_oldest_seconds", "400", "2"]],
  KvsQueueStalled: [["kvs_queue_oldest_seconds", "1000", "600"]],
  KvsMainThreadBusy: [["nodejs_eventloop_active_seconds_total", "0+58", "0+50"]],
  KvsMemoryAlmostFull: [
    ["process_resident_memory_bytes", "95", "80"],
    ["kvs_machine_memory_bytes", "100", "100"],
  ],
  KvsFileDescriptorsLow: [
    ["process_open_fds", "900", "700"],
    ["process_max_fds", "1024", "1024"],
  ],
  KvsCertificateExpires: [["kvs_tls_certificate_expiry_timestamp_seconds", "500000", "700000"]],
  KvsAuditFailing: [["kvs_audit_failing", "1", "0"]],
};

const cluster = new MonitoredCluster();
let api = "";
let stopPrometheus = async (): Promise<void> => undefined;

beforeAll(async () => {
  await cluster.start(3);
  await cluster.work("first");
  await fetch(`http://127.0.0.1:${cluster.members[0]!.port}/v1/cluster/verify`, { method: "POST" });
  const jobs = { kvs: cluster.members, "kvs-standby": [cluster.standby!] };
  const config = write("prometheus.yaml", {
    global: { scrape_interval: "2s", evaluation_interval: "1s" },
    rule_files: [RULES],
    scrape_configs: Object.entries(jobs).map(([name, servers]) => ({
      job_name: name,
      static_configs: [{ targets: servers.map(({ port }) => `127.0.0.1:${port}`) }],
    })),
  });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--config.file=${config}`, `--storage.tsdb.path=${join(cluster.folder, "tsdb")}`];
  const child = spawn(PROMETHEUS, [...flags, `--web.listen-address=${address}`], {
    stdio: "ignore",
  });
  const ended = once(child, "close");
  stopPrometheus = async () => {
    child.kill("SIGKILL");
    await ended;
  };
  api = `http://${address}/api/v1`;
  await vi.waitFor(async () => expect(await query("up == 1")).toHaveLength(4), PATIENTLY);
}, 600_000);

afterAll(async () => {
  await stopPrometheus();
  await cluster[Symbol.asyncDispose]();
});

/** JSON is YAML too. */
function write(name: string, content: object): string {
  const path = join(cluster.folder, name);
  writeFileSync(path, JSON.stringify(content));
  return path;
}

function expectPromtoolToPass(words: readonly string[], input: string = ""): void {
  const { status, stdout, stderr } = spawnSync(PROMTOOL, words, { input, encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
}

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

interface Rule {
  readonly name: string;
  readonly query: string;
  readonly health: string;
  readonly annotations: Readonly<Record<string, string>>;
  readonly alerts: readonly { readonly annotations: Readonly<Record<string, string>> }[];
}

async function ask<T>(path: string): Promise<T> {
  const answer = (await (await fetch(api + path)).json()) as { data: T; error?: string };
  expect(answer.error).toBeUndefined();
  return answer.data;
}

async function query(text: string): Promise<Sample[]> {
  return (await ask<{ result: Sample[] }>(`/query?query=${encodeURIComponent(text)}`)).result;
}

async function rules(): Promise<Rule[]> {
  return (await ask<{ groups: { rules: Rule[] }[] }>("/rules")).groups.flatMap(
    (each) => each.rules,
  );
}

async function firing(): Promise<string[]> {
  const alerts = await query('ALERTS{alertstate="firing"}');
  return alerts.map(
    ({ metric }) =>
      `${metric["alertname"]} ${metric["member"] ?? metric["instance"] ?? metric["job"]}`,
  );
}

/** Works until each query has given a number once. */
async function expectData(queries: readonly string[]): Promise<void> {
  const empty = new Set(queries);
  await vi.waitFor(async () => {
    await cluster.work("again");
    for (const text of empty) {
      if ((await query(text)).some(({ value }) => Number.isFinite(Number(value[1]))))
        empty.delete(text);
    }
    expect([...empty]).toEqual([]);
  }, PATIENTLY);
}

test("promtool accepts the metrics of every node", async () => {
  for (const server of [...cluster.members, cluster.standby!]) {
    expectPromtoolToPass(["check", "metrics"], await scrape(server));
  }
});

test("promtool accepts the rules, and each alert says what to do", async () => {
  expectPromtoolToPass(["check", "rules", "--lint-fatal", RULES]);

  const described = (await rules()).filter(
    ({ annotations }) => annotations["summary"] && annotations["description"],
  );
  expect(described.map(({ name }) => name).toSorted()).toEqual(ALERTS.toSorted());
});

/** A further case of an alert has words after the alert's name. */
const TITLES = [...new Set([...ALERTS, ...Object.keys(CASES)])];

test.each(TITLES)("%s fires during its fault, and is quiet in good health", (title) => {
  const [alert] = title.split(" ");
  const testOf = (isFault: boolean): object => ({
    interval: "1m",
    input_series: CASES[title]!.map(([series, fault, health]) => {
      const [name, labels] = series.split(/[{}]/);
      const own = [labels, 'job="kvs"', series.includes("instance=") ? "" : 'instance="n1"'];
      const values = isFault ? fault : health;
      return {
        series: `${name}{${own.filter(Boolean).join()}}`,
        values: `${values}${/\d[+-]/.test(values) ? "" : "+0"}x90`,
      };
    }),
    promql_expr_test: [
      {
        expr: `count(ALERTS{alertname="${alert}", alertstate="firing"})`,
        eval_time: "90m",
        exp_samples: isFault ? [{ labels: "{}", value: 1 }] : [],
      },
    ],
  });

  const file = write("cases.yaml", { rule_files: [RULES], tests: [testOf(true), testOf(false)] });

  expectPromtoolToPass(["test", "rules", file]);
});

test("every query of the dashboard returns data", { timeout: 300_000 }, async () => {
  const { panels, templating } = JSON.parse(
    readFileSync(shipped("grafana-dashboard.json"), "utf8"),
  ) as {
    panels: { targets?: { expr: string }[] }[];
    templating: { list: { query: string }[] };
  };
  const texts = [
    ...panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
    ...templating.list.flatMap(
      (variable) => /^label_values\((.*), \w+\)$/.exec(variable.query)?.[1] ?? [],
    ),
  ];
  const queries = texts.map((text) =>
    text
      .replaceAll("$job", text.includes("kvs_follower") ? "kvs-standby" : "kvs")
      .replaceAll("$instance", ".+")
      .replaceAll("$__rate_interval", "1m"),
  );

  expect(queries.length).toBeGreaterThan(40);
  await expectData(queries);
});

test(
  "the value that each alert compares with its threshold is there",
  { timeout: 300_000 },
  async () => {
    // The cluster is not overloaded, so another error stands for that one.
    const queries = (await rules()).map((rule) =>
      rule.query.replace(/ [<>=]=? [\d.e+]+$/, "").replace("OVERLOADED", "DUPLICATE_ID"),
    );

    await expectData(queries);

    expect((await rules()).filter(({ health }) => health !== "ok")).toEqual([]);
  },
);

test(
  "the loss of the leader's node, and then of the majority, fire their alerts",
  { timeout: 600_000 },
  async () => {
    const [leading] = await query('kvs_cluster_leader{job="kvs"} == 1');
    const instance = leading!.metric["instance"]!;
    const at = cluster.members.findIndex(({ port }) => instance.endsWith(`:${port}`));
    const ofNodes = async (): Promise<string[]> =>
      (await firing()).filter((alert) => /Down|Silent|NoLeader/.test(alert)).toSorted();
    expect(await ofNodes()).toEqual([]);

    await cluster.members[at]!.stop("SIGKILL");

    await expect
      .poll(ofNodes, PATIENTLY)
      .toEqual([`KvsMemberSilent n${at}`, `KvsNodeDown ${instance}`]);
    expect(await query("kvs_cluster_elections_total > 0")).toHaveLength(2);
    expect(await query("kvs_cluster_peers_unreachable == 1")).not.toEqual([]);

    await cluster.members[(at + 1) % 3]!.stop("SIGKILL");

    await expect.poll(ofNodes, PATIENTLY).toContain("KvsNoLeader kvs");
    const { alerts } = (await rules()).find(({ name }) => name === "KvsNoLeader")!;
    expect(alerts.map(({ annotations }) => annotations["summary"])).toEqual([
      "kvs has no leader and cannot accept writes.",
    ]);
  },
);
