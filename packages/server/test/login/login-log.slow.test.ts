import { protocolError } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type AuditEvent } from "../../src/base/audit-sink.ts";
import { LoginLog, NOBODY, type Origin, principalOf } from "../../src/login/login-log.ts";
import { ANN, withHost } from "../audit-world.ts";

test("callers that only say they are nodes are written down no faster than refusals", () =>
  withHost(async ({ environment }, wait) => {
    const events: AuditEvent[] = [];
    const log = new LoginLog(environment, { note: (event) => void events.push(event) });
    const origin: Origin = { ...ANN, identity: undefined, action: "login", details: {} };
    const joining = principalOf(origin, { type: "node", name: "", method: "join" });

    for (let at = 0; at < 70; at++) log.accepted(origin, joining);
    log.accepted(origin, ANN);
    await wait(1500);
    log.accepted(origin, joining);

    expect(events).toHaveLength(52);
    expect(events.slice(-2)).toMatchObject([{ principal: ANN }, { details: { omitted: 20 } }]);
  }));

test("after a hundred logins that had to wait an address gets few sockets for a moment, unless somebody has logged in there", () =>
  withHost(async ({ environment }, wait) => {
    const log = new LoginLog(environment, undefined);
    const from = (address: string): Origin => ({
      ...ANN,
      address,
      identity: undefined,
      action: "login",
      details: {},
    });
    const refuse = (
      address: string,
      count: number,
      code: "RATE_LIMITED" | "UNAUTHENTICATED",
    ): void => {
      for (let at = 0; at < count; at++)
        log.refused(from(address), NOBODY, protocolError(code, ""));
    };
    log.accepted(from("proxy"), principalOf(from("proxy"), ANN));
    for (const claim of [NOBODY, { type: "node", name: "", method: "join" } as const])
      log.accepted(from("stranger"), principalOf(from("stranger"), claim));

    for (const address of ["proxy", "stranger", "2001:db8::1"])
      refuse(address, 5000, "RATE_LIMITED");
    refuse("patient", 99, "RATE_LIMITED");
    refuse("patient", 100, "UNAUTHENTICATED");

    const addresses = ["proxy", "stranger", "2001:db8::2", "patient"];
    const admitted = (address: string): number =>
      Array.from({ length: 300 }).filter(() => log.floods.admits(address)).length;
    expect(addresses.map(admitted)).toEqual([300, 100, 100, 300]);
    await wait(200);
    expect(admitted("stranger")).toBe(300);
  }));
