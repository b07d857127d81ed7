import { expect, test } from "vitest";
import { type TelemetrySettings, readTelemetrySettings } from "../../src/telemetry/variables.ts";

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:1/base/" };

function read(variables: NodeJS.ProcessEnv): TelemetrySettings & { readonly problems: string[] } {
  const problems: string[] = [];
  return { ...readTelemetrySettings(variables, (each) => problems.push(each)), problems };
}

test.each([
  {},
  { OTEL_SERVICE_NAME: "db", OTEL_EXPORTER_OTLP_ENDPOINT: " " },
  { ...ENDPOINT, OTEL_SDK_DISABLED: "TRUE" },
  { ...ENDPOINT, OTEL_TRACES_EXPORTER: "none", OTEL_METRICS_EXPORTER: "none" },
])("nothing is exported or said with %o", (variables) => {
  expect(read(variables)).toMatchObject({ traces: undefined, metrics: undefined, problems: [] });
});

test("the common endpoint gets the path of each signal, and a signal's own is used as it is", () => {
  const own = { OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: "https://127.0.0.1:2/m" };

  expect(read({ ...ENDPOINT, ...own })).toMatchObject({
    traces: {
      url: "http://127.0.0.1:1/base/v1/traces",
      sampling: { ratio: 1, isParentBased: true },
    },
    metrics: { url: "https://127.0.0.1:2/m", isJson: false },
  });
  expect(read(own)).toMatchObject({ traces: undefined, problems: [] });
});

test.each([
  [{ OTEL_TRACES_EXPORTER: "otlp" }, "set OTEL_EXPORTER_OTLP_ENDPOINT"],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: "zipkin" }, "OTEL_TRACES_EXPORTER must be otlp or none"],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "collector:4318" }, "_TRACES_ENDPOINT to the URL"],
  [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "grpc" }, "must be http/protobuf or"],
])("no traces are exported with %o, and the reason is given", (variables, reason) => {
  expect(read(variables)).toMatchObject({
    traces: undefined,
    problems: [expect.stringContaining(reason)],
  });
});

test.each([
  ["always_off", "", { ratio: 0, isParentBased: false }, 0],
  ["parentbased_traceidratio", "0.01", { ratio: 0.01, isParentBased: true }, 0],
  ["traceidratio", "1%", { ratio: 1, isParentBased: false }, 1],
  ["xray", "", { ratio: 1, isParentBased: true }, 1],
])("the sampler %s with %j is read", (sampler, argument, sampling, problemCount) => {
  const variables = { OTEL_TRACES_SAMPLER: sampler, OTEL_TRACES_SAMPLER_ARG: argument };

  const { traces, problems } = read({ ...ENDPOINT, ...variables });

  expect(traces?.sampling).toEqual(sampling);
  expect(problems).toHaveLength(problemCount);
});

test("a time that is no number is named, and its default is used", () => {
  expect(read({ ...ENDPOINT, OTEL_METRIC_EXPORT_INTERVAL: "10s" })).toMatchObject({
    metrics: { intervalMs: 60_000 },
    problems: [expect.stringContaining("OTEL_METRIC_EXPORT_INTERVAL must be an integer")],
  });
});
