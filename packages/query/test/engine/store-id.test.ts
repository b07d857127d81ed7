import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { StoreId } from "../../src/engine/store-id.ts";
import { SMALL, newStorage } from "../fixture.ts";

test("the id of an empty store follows its first write, and equals the one that is read later", () =>
  new InstantWorld(newStorage()).run(async (environment) => {
    const opened = await openEngine(environment, { ...SMALL, path: "data" });
    const id = await StoreId.read(environment, opened.store);
    const before = id.value;
    opened.store.onBatch((batch) => id.follow(batch!));

    await opened.engine.database("app").kv.put("a", 1);

    expect(before).toBe("");
    expect(id.value).toMatch(/^[\da-f]{32}$/);
    expect((await StoreId.read(environment, opened.store)).value).toBe(id.value);
    await opened.close();
  }));
