import type { V1NodeList } from "@kubernetes/client-node";
import { expect, test } from "vitest";
import { MachineZones } from "../src/machine-zones.ts";
import { ZONE_LABEL } from "../src/manifests.ts";

const MACHINES = Array.from({ length: 250 }, (_, at) => ({
  metadata: { name: `machine-${at}`, labels: { [ZONE_LABEL]: `zone-${at % 3}` } },
}));

function pageOf(limit: number, token = "0"): V1NodeList {
  const end = Number(token) + limit;
  const metadata = { _continue: end < MACHINES.length ? String(end) : "" };
  return { items: MACHINES.slice(Number(token), end), metadata };
}

test("callers at once share one listing, which reads the machines in pages", async () => {
  const tokens: unknown[] = [];
  const zones = new MachineZones(async (limit, token) => {
    tokens.push(token);
    return pageOf(limit, token);
  });

  const all = await Promise.all(Array.from({ length: 32 }, () => zones.byMachine()));

  expect(tokens).toEqual([undefined, "100", "200"]);
  expect(Object.keys(all[31]!)).toHaveLength(250);
  expect(all[31]).toHaveProperty("machine-248", "zone-2");
});

test("a listing that fails halfway gives no zones, and the next call begins anew", async () => {
  let calls = 0;
  const zones = new MachineZones(async (limit, token) => {
    if (++calls === 2) throw new Error("the token has expired");
    return pageOf(limit, token);
  });

  await expect(zones.byMachine()).rejects.toThrow("expired");

  expect(Object.keys(await zones.byMachine())).toHaveLength(250);
});
