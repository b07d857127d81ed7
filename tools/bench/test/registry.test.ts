import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { bench } from "../src/bench.ts";
import { suites } from "../src/registry.ts";
import { describeRow } from "../src/row-list.ts";
import { rowIdsOf } from "../src/runner.ts";

test("every row's id is suite.measure, with callers and peer where it has them", () => {
  for (const { name, prefixes = [name], measures } of suites) {
    const ids = rowIdsOf(measures);

    expect(new Set(ids).size).toBe(ids.length);
    for (const id of ids)
      expect(id).toMatch(new RegExp(`^(${prefixes.join("|")})(\\.[a-z0-9-]+){1,2}(@[a-z0-9-]+)?$`));
  }
});

test("every row has a description", () => {
  const ids = suites.flatMap(({ measures }) => rowIdsOf(measures));

  expect(ids.filter((id) => describeRow(id) === undefined)).toEqual([]);
});

test("--list says what the wanted rows measure, and measures nothing", async () => {
  const texts = { output: "", progress: "" };

  const exitCode = await bench(["cluster", "--list", "--filter", "cluster.get.64"], suites, {
    folder: tmpdir(),
    print: (text) => void (texts.output += text),
    warn: (text) => void (texts.progress += text),
  });

  expect(exitCode).toBe(0);
  expect(texts.output).toContain("cluster.get.64@etcd (1/s)\n    linearizable reads\n");
  expect(texts.output).not.toContain("cluster.put");
  expect(texts.progress).toBe("");
});

test("the rows that others ask for by name are there", () => {
  const ids = suites.flatMap(({ measures }) => rowIdsOf(measures));

  expect(ids).toEqual(
    expect.arrayContaining([
      "sim.events-per-s",
      "node.echo-per-s.1",
      "node.echo-per-s.64",
      "node.echo-per-s.512",
      "node.durable-write-per-s.1",
      "node.durable-write-per-s.8",
      "node.durable-write-per-s.64",
      "node.aes-gcm-4k-per-s",
      "node.zstd-4k-per-s",
      "node.fast-4k-per-s",
      "embedded.get-per-s",
      "embedded.get-copy@lmdb",
      "embedded.get-copy@classic-level",
      "embedded.get-copy@sqlite",
      "embedded.put-per-s.64",
      "embedded.put.1@lmdb",
      "embedded.put.64@lmdb",
      "embedded.put.512@lmdb",
      "embedded.put.64@classic-level",
      "embedded.put.1@sqlite",
      "embedded.put.64@sqlite",
      "embedded.bulk-load@lmdb",
      "embedded.batch-insert@lmdb",
      "embedded.batch-insert@classic-level",
      "embedded.scan@lmdb",
      "embedded.scan@classic-level",
      "embedded.value-16k.64@lmdb",
      "embedded.get-view@lmdb",
      "embedded.space@lmdb",
      "embedded.size-1400",
      "embedded.put-medium@sqlite",
      "embedded.put-batched@sqlite",
      "embedded.put-large.64@lmdb",
      "embedded.get-cold@lmdb",
      "embedded.loop-delay-p999-ms",
      "embedded.loop-delay-max-ms",
      "embedded.write-amplification",
      "embedded.encrypted-put.64",
      "embedded.hot-copy-mb-per-s",
      "embedded.hot-copy-put-share",
      "embedded.rss-mb",
      "embedded.txn-read10",
      "embedded.txn-rmw.64",
      "embedded.txn-rmw.64@sqlite",
      "embedded.txn-hot-key.64",
      "embedded.version-bytes",
      "server.txn-p99-ms.1",
      "server.txn-p99-ms.64",
      "recovery.replay-mb-per-s",
      "recovery.cache-48-mb-per-s",
      "recovery.cache-512-mb-per-s",
      "recovery.open-ms",
      "recovery.start-cpu-ms",
      "server.import-docs-per-s",
      "server.import-rss-mb",
      "server.start-ms",
      "server.find-all-ms",
      "server.loop-delay-max-ms",
      "server.wait-beside-gets-ms",
      "server.get.1@redis",
      "server.get.64@redis",
      "server.get.512@redis",
      "server.put.1@redis",
      "server.put.64@redis",
      "server.put.512@redis",
      "server.increment.64@redis",
      "server.roles-get.64@plain",
      "server.roles-put.64@plain",
      "server.audited-put.64@plain",
      "server.tls-get.64@plain",
      "server.tls-put.64@plain",
      "server.latency-get.1@etcd",
      "server.latency-get.1@redis",
      "server.latency-put.1@etcd",
      "server.latency-put.1@redis",
      "server.cpu-micros-get",
      "server.cpu-micros-put",
      "server.main-thread-micros-put",
      "server.thread-micros-get.64@plain",
      "server.thread-micros-put.64@plain",
      ...[
        "get.64",
        "equality.64",
        "insert.64",
        "update.64",
        "scan",
        "read-all",
        "import",
        "range-sort",
        "count",
        "index-build",
      ].map((row) => `documents.${row}@mongodb`),
      "documents.import-indexed",
      "documents.find-10x",
      "mongodb.server-cpu-insert@mongodb",
      "mongodb.server-cpu-update@mongodb",
      "mongodb.server-cpu-find-one@mongodb",
      "queries.read-all@mongodb",
      "queries.claim-job@mongodb",
      "workloads.ycsb-a@mongodb",
      "workloads.ycsb-e@mongodb",
      "workloads.tpcc@mongodb",
      "workloads.tpcc@postgresql",
      "search.query@sqlite-fts5",
      "search.index@sqlite-fts5",
      "vector.query@pgvector",
      "vector.build@pgvector",
      "live.put.64@plain",
      "live.lag-p99-ms",
      "live.takeover-ms",
      "queue.jobs@pg-boss",
      "queue.jobs@bullmq",
      "queue.wake-p99-ms",
      "queue.claim-aged",
      "rules.find.64@plain",
      "rules.put-beside-users.64@plain",
      "rules.lag-p99-ms",
      "geo.near@mongodb",
      "series.insert@mongodb",
      "series.window@mongodb",
      "series.bytes@mongodb",
      "observe.get.64@plain",
      "observe.put.64@plain",
      "observe.http-get.64",
      "observe.console-first-rows-ms",
      "cluster.get.64@etcd",
      "cluster.get.512@etcd",
      "cluster.put.64@etcd",
      "cluster.put.512@etcd",
      "cluster.put-verifying.64@plain",
      "failover.kill.p50-ms",
      "failover.kill.p99-ms",
      "failover.pause.p50-ms",
      "failover.pause.p99-ms",
      "failover.black-hole.p50-ms",
      "failover.black-hole.p99-ms",
    ]),
  );
});
