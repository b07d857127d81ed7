import { expect, test, vi } from "vitest";
import { LogShipper } from "../src/log-shipper.ts";
import { TargetClient } from "../src/target-client.ts";
import { withScene } from "./fixture.ts";

test.each([
  ["an upload", "log/"],
  ["the first connection", "timelines/"],
])("a reconnect during %s makes the next round read the target", (_, prefix) =>
  withScene(async (scene) => {
    const { environment, target, database } = scene;
    const gaps: number[] = [];
    const shipper = new LogShipper({
      environment,
      source: database.source(),
      target: new TargetClient(environment, { target }),
      segmentBytes: 2000,
      takeOver: undefined,
      onGap: (lastTs) => void gaps.push(lastTs),
    });
    const create = target.create.bind(target);
    vi.spyOn(target, "create").mockImplementation((name, bytes) => {
      if (name.startsWith(prefix)) shipper.reconnect();
      return create(name, bytes);
    });
    await shipper.ship(0);
    if (prefix === "log/") await shipper.ship(await database.commit({ a: "1" }));
    target.objects.clear();

    await shipper.ship(0);

    expect(gaps).toHaveLength(1);
  }),
);
