import { hostname } from "node:os";
import { connect } from "@kvs/client";
import { expect, test } from "vitest";
import { type LogLine, type ServerProcess } from "../../src/testing/server-process.ts";
import { attributesOf } from "./collector.ts";
import { Fixture } from "./fixture.ts";

const CUMULATIVE = 2;
const AN_HOUR = "3600000";

function warningsOf(server: ServerProcess): LogLine[] {
  return server.log.filter(
    ({ level, component }) => level === "WARN" && component === "server.telemetry",
  );
}

test("a server that stops exports its last spans and metrics, as its variables say", async () => {
  await using fixture = await Fixture.start();
  const { collector } = fixture;
  const server = await fixture.startServer({
    OTEL_BSP_SCHEDULE_DELAY: AN_HOUR,
    OTEL_METRIC_EXPORT_INTERVAL: AN_HOUR,
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `${collector.url}/own`,
    OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/json",
    OTEL_EXPORTER_OTLP_HEADERS: "authorization=Bearer%20dummy",
    OTEL_SERVICE_NAME: "orders-db",
    OTEL_RESOURCE_ATTRIBUTES: "deployment.environment.name=test",
  });
  const db = await connect(server.url);
  for (const key of ["a", "b", "c"]) await db.kv.put(key, 1);
  await db.close();

  expect(await server.stop()).toMatchObject({ exitCode: 0 });

  await expect.poll(() => collector.requests.length).toBe(2);
  const sent = collector.requests.map(
    ({ url, headers }) => `${url} ${headers["content-type"]} ${headers.authorization}`,
  );
  expect(sent.toSorted()).toEqual([
    "/own application/json Bearer dummy",
    "/v1/metrics application/x-protobuf Bearer dummy",
  ]);
  const puts = collector.spans.filter(({ name, isError }) => name === "put default" && !isError);
  expect(new Set(puts.map(({ traceId }) => traceId)).size).toBe(3);
  expect(puts[0]).toMatchObject({
    parentId: "",
    resource: { "service.name": "orders-db", "deployment.environment.name": "test" },
  });
  expect(puts[0]!.resource["service.instance.id"]).toContain(`${hostname()}:`);
  const durations = collector.metrics.find(({ name }) => name === "kvs_request_duration_seconds")!;
  const ofPuts = durations.histogram!.dataPoints.find(({ attributes }) =>
    Object.values(attributesOf(attributes)).includes("put"),
  )!;
  expect(durations).toMatchObject({ unit: "s", histogram: { aggregationTemporality: CUMULATIVE } });
  expect(ofPuts.count).toBeGreaterThanOrEqual(3);
  expect(ofPuts.bucketCounts).toHaveLength(ofPuts.explicitBounds!.length + 1);
  expect(collector.metrics.map(({ name }) => name)).toContain("process_resident_memory_bytes");
});

test("a collector that refuses, and then hangs, costs one line of the log and no request", async () => {
  await using fixture = await Fixture.start();
  const { collector } = fixture;
  collector.behavior = "refuses";
  const server = await fixture.startServer({
    OTEL_METRICS_EXPORTER: "none",
    OTEL_EXPORTER_OTLP_TIMEOUT: "",
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: AN_HOUR,
    OTEL_BSP_EXPORT_TIMEOUT: AN_HOUR,
  });
  await using db = await connect(server.url);
  const untilExports = (count: number): Promise<void> =>
    expect
      .poll(() => db.kv.put("a", 1).then(() => collector.requests.length))
      .toBeGreaterThanOrEqual(count);
  const beganMs = performance.now();

  await untilExports(3);
  collector.behavior = "hangs";
  await untilExports(collector.requests.length + 1);
  await db.kv.put("a", 2);

  expect(await db.kv.get("a")).toBe(2);
  expect(await server.stop()).toMatchObject({ exitCode: 0 });
  expect(warningsOf(server)[0]).toMatchObject({ context: { error: "400 Bad Request" } });
  const minutes = (performance.now() - beganMs) / 60_000;
  expect(warningsOf(server).length).toBeLessThanOrEqual(1 + minutes);
});
