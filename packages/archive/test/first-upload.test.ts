import { expect, test } from "vitest";
import { withScene } from "./fixture.ts";

test("a writer whose first upload fails begins its scheduled work as soon as the target works", () =>
  withScene(async (scene) => {
    await scene.start().close();
    await scene.work(3);
    const { target } = scene;
    target.faults = { capacityBytes: 0 }; // the writer finds the end of the log, and cannot add to it
    const writer = scene.start();
    await scene.pause(1000);
    const { error } = writer.status();

    target.faults = {};
    await scene.pause(10_000);

    expect(error).toMatchObject({ code: "TARGET_FULL" });
    expect(writer.status().state).toBe("ok");
    await writer.stop();
  }));
