import {
  type Environment,
  type HttpRequest,
  type KvsError,
  type Trace,
  noTrace,
  sleep,
} from "@kvs/env/internal";
import { type ClusterStatus } from "@kvs/protocol";
import { expect, test, vi } from "vitest";
import { type AuditEvent } from "../../src/base/audit-sink.ts";
import { Metrics } from "../../src/base/metrics.ts";
import {
  AddressGate,
  type AddressGateDependencies,
  SPARE_SOCKETS,
} from "../../src/limits/address-gate.ts";
import { withServer } from "../world.ts";

interface Fixture {
  readonly gate: AddressGate;
  readonly metrics: Metrics;
  /** Level, message and values of each event. */
  readonly logged: unknown[][];
  readonly audited: AuditEvent[];
  /** Makes these the other nodes, by name. */
  readonly setNodes: (nodes: Record<string, string>) => void;
}

function gateOf(
  parts: Partial<AddressGateDependencies>,
  known: Record<string, string> = {},
): Fixture {
  const [metrics, logged, audited] = [new Metrics(), [] as unknown[][], [] as AuditEvent[]];
  const event: Trace["event"] = (level, _component, ...rest) => void logged.push([level, ...rest]);
  let nodes = known;
  const members = (): object[] =>
    Object.entries({ own: "192.0.2.1:5000", ...nodes }).map(([name, address]) => ({
      name,
      address,
    }));
  const cluster = {
    membersVersion: 1,
    status: () => ({ members: members() }) as unknown as ClusterStatus,
  };
  const gate = new AddressGate({
    environment: { trace: { ...noTrace, event } } as Environment,
    metrics,
    cluster,
    nodeId: "own",
    audit: {
      note: (noted) => void audited.push(noted),
      noteAndWait: async (noted) => void audited.push(noted),
    },
    ...parts,
  });
  const setNodes = (others: Record<string, string>): void => {
    nodes = others;
    cluster.membersVersion++;
  };
  return { gate, metrics, logged, audited, setNodes };
}

function admitted({ gate }: Fixture, hosts: readonly string[]): boolean[] {
  return hosts.map((host) => gate.admit(host) !== undefined);
}

test("only what is allowed and not denied is admitted; each refused address is told of once", () => {
  const fixture = gateOf({ rules: { allow: ["10.0.0.0/8"], deny: ["10.9.0.0/16"] } });

  const found = admitted(fixture, [
    "::ffff:10.0.0.1",
    "10.9.0.1",
    "::ffff:10.9.0.1",
    "2001:db8::1",
  ]);

  expect(found).toEqual([true, false, false, false]);
  expect(fixture.logged).toEqual([
    ["warn", expect.stringContaining("network.deny"), { address: "10.9.0.1" }],
    ["warn", expect.stringContaining("network.allow"), { address: "2001:db8::1" }],
  ]);
  expect(fixture.audited.map(({ principal }) => principal.address)).toEqual([
    "10.9.0.1",
    "2001:db8::1",
  ]);
  expect(fixture.metrics.render()).toContain('kvs_sockets_refused_total{reason="denied"} 2');
});

test("many refused addresses fill neither the log nor the metrics", () => {
  const fixture = gateOf({ rules: { deny: ["10.0.0.0/8"] } });
  const series = fixture.metrics.render().split("\n").length;

  for (let at = 0; at < 500; at++) fixture.gate.admit(`10.0.${at >> 8}.${at & 255}`);

  expect([fixture.logged.length, fixture.audited.length]).toEqual([100, 100]);
  expect(fixture.metrics.render().split("\n")).toHaveLength(series);
});

test("sockets count by address, IPv6 by its /64; those of other nodes do not count", () => {
  const fixture = gateOf({ connections: 1 }, { n2: "[2001:db8::2]:5000" });
  const releases = Array.from({ length: 1 + SPARE_SOCKETS }, (_, at) =>
    fixture.gate.admit(`2001:db8::a${at}`),
  );

  const found = admitted(fixture, ["2001:db8::b", "2001:db8:0:1::b", "2001:db8::2"]);
  releases[0]!();

  expect(found).toEqual([false, true, true]);
  expect(admitted(fixture, ["2001:db8::b", "2001:db8::c"])).toEqual([true, false]);
});

test("a list that refuses another node is refused at the start", () => {
  const start = (): unknown =>
    gateOf({ rules: { allow: ["10.0.0.0/24"] } }, { n2: "10.0.0.2:5000", n3: "10.0.1.3:5000" });

  expect(start).toThrow(
    /BAD_OPTION: node "n3" of this cluster, at 10.0.1.3, would be unable to connect: its address is not listed in network.allow/,
  );
});

test("a node that a list refuses later, or under a name, is an error in the log and a metric", async () => {
  const resolve = async (name: string): Promise<string[]> => (name === "db2" ? ["10.0.1.2"] : []);
  const fixture = gateOf({ rules: { allow: ["10.0.0.0/24"], resolve } });
  fixture.gate.sweep(0);

  fixture.setNodes({ n2: "db2:5000" });
  fixture.gate.sweep(250);

  await vi.waitFor(
    () => expect(fixture.metrics.render()).toContain("kvs_nodes_refused 1"),
    120_000,
  );
  expect(fixture.logged).toEqual([
    ["error", expect.stringContaining("cannot connect"), { node: "n2", address: "10.0.1.2" }],
  ]);
});

test("a member without an address is not looked up", async () => {
  const resolve = vi.fn<(name: string) => Promise<string[]>>(async () => []);
  const fixture = gateOf({ rules: { deny: ["10.9.0.0/16"], resolve } }, { n2: "", n3: "db3:5000" });

  fixture.gate.sweep(0);

  await expect.poll(() => resolve.mock.calls.at(-1)).toEqual(["db3"]);
  expect(resolve).not.toHaveBeenCalledWith("");
});

test("a server refuses connections and HTTP of an address that it does not allow", async () => {
  await withServer({ server: { networks: { allow: ["10.0.0.0/8"] } } }, async (world) => {
    const refused = { code: "NET_REFUSED" };

    await expect(world.peer()).rejects.toMatchObject(refused);
    await expect(
      world.environment.network.request("http://server:5000/ready"),
    ).rejects.toMatchObject(refused);

    expect(world.metric('kvs_sockets_refused_total{reason="unlisted"}')).toBe(2);
  });
});

test("an address that goes on with wrong keys has its sockets closed unread, until it pauses", async () => {
  await withServer({ server: { login: { mode: "required" } } }, async (world) => {
    const { network, clock } = world.environment;
    const headers = new Map([["authorization", "Bearer kvs_wrong"]]);
    const ask = (): Promise<unknown> =>
      network.request("http://server:5000/metrics", { headers }).then(
        ({ status }) => status,
        ({ code }: KvsError) => code,
      );

    const answers = new Set<unknown>();
    for (let at = 0; at < 1000 && !answers.has("NET_REFUSED"); at++) answers.add(await ask());
    await sleep(clock, 1000);

    expect([...answers]).toEqual([401, 429, "NET_REFUSED"]);
    expect(world.metric('kvs_sockets_refused_total{reason="logins"}')).toBe(1);
    expect(await ask()).toBe(401);
  });
});

test("a node's address vouches for a forwarded client only where there is no TLS", async () => {
  const { gate } = gateOf({ rules: { proxies: ["10.9.9.9"] } }, { n2: "192.0.2.2:5000" });
  gate.sweep(0);
  const clientOf = (host: string, isEncrypted: boolean): string | undefined => {
    const headers = new Map([["x-forwarded-for", "198.51.100.7"]]);
    const request = { headers, isEncrypted, remote: { host, port: 1 } } as unknown as HttpRequest;
    return gate.requestOfClient(request, true)?.remote.host;
  };

  await expect.poll(() => clientOf("192.0.2.2", false)).toBe("198.51.100.7");

  expect([clientOf("192.0.2.2", true), clientOf("192.0.2.3", false)]).toEqual([
    "192.0.2.2",
    "192.0.2.3",
  ]);
});
