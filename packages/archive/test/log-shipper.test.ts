import { expect, test, vi } from "vitest";
import { LogShipper } from "../src/log-shipper.ts";
import { parseObject } from "../src/object-format.ts";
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

test("a writer uses the id of the newest segment while its source is frozen, and its own afterwards", () =>
  withScene(async ({ environment, target, database }) => {
    let isFrozen = false;
    const source = { ...database.source(), isFrozen: () => isFrozen };
    const updateState = vi.spyOn(source, "updateState");
    const start = (): LogShipper =>
      new LogShipper({
        environment,
        source,
        target: new TargetClient(environment, { target }),
        segmentBytes: 2000,
        takeOver: undefined,
        onGap: () => expect.fail("the log has a gap"),
      });
    const [first, second, third] = [start(), start(), start()];
    await first.ship(0);
    await first.ship(await database.commit({ a: "1" }));
    const lastTs = await database.commit({ a: "2" });
    updateState.mockClear();

    isFrozen = true;
    await second.ship(lastTs);
    expect(updateState).not.toHaveBeenCalled();
    isFrozen = false;
    await second.ship(await database.commit({ a: "3" }));
    await third.ship(await database.commit({ a: "4" }));

    const segments = [...target.objects].filter(([name]) => name.startsWith("log/"));
    expect(segments.map(([name, bytes]) => parseObject(name, bytes).writerId)).toEqual(
      [first, first, second, third].map(({ writerId }) => writerId),
    );
  }));
