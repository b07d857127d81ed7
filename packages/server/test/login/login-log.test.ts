import { expect, test } from "vitest";
import { type AuditEvent } from "../../src/audit/audit-sink.ts";
import { LoginLog, type Origin, principalOf } from "../../src/login/login-log.ts";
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
