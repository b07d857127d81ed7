/** The rights for collections as a whole, and what their lists show. */
import { expect, test } from "vitest";
import { codeOf, withAccess } from "./access-world.ts";

test("a rename needs its right on both names, and bypassing a validator the right to change it", () =>
  withAccess({}, async (world) => {
    await world.root.createCollection("ruled", { validator: { n: 1 } });
    await world.users.setRole("some", [
      { access: "admin", collection: "mine" },
      { access: "admin", collection: "also mine" },
      { access: "write", collection: "ruled" },
      { access: "write", collection: "new" },
    ]);
    const ada = await world.user("ada", "some");
    const bypass = { bypassValidation: true };
    await ada.createCollection("mine", { validator: { n: 1 } });

    const refused = [
      await codeOf(ada.renameCollection("mine", "ruled", { dropTarget: true })),
      await codeOf(ada.renameCollection("ruled", "also mine")),
      await codeOf(ada.collection("ruled").insertMany([{}], bypass)),
      await codeOf(ada.createCollection("new", { validator: { n: 1 } })),
      await codeOf(ada.dropDatabase()),
    ];

    expect(new Set(refused)).toEqual(new Set(["FORBIDDEN"]));
    expect(await codeOf(ada.collection("mine").insertMany([{}], bypass))).toBe("ok");
    expect(await codeOf(ada.createCollection("new"))).toBe("ok");
    expect(await codeOf(ada.renameCollection("mine", "also mine"))).toBe("ok");
  }));

test("lists have the databases and collections in which the caller has a right", () =>
  withAccess({}, async (world) => {
    const other = await world.connect({ user: "root", password: "root's password" }, "other");
    await other.kv.put("k", 1);
    for (const name of ["counted", "hidden"])
      await world.root.createCollection(name, { validator: { secret: 1 } });
    const operations = ["count", "stats"];
    await world.users.setRole("some", [
      { access: "read", database: "app", collection: "counted", operations },
    ]);
    const ada = await world.user("ada", "some");

    expect(await world.root.databases()).toEqual(["app", "other"]);
    expect(await ada.databases()).toEqual(["app"]);
    expect(await ada.collections()).toEqual([
      { name: "counted", id: expect.any(Number) as number, options: {} },
    ]);
    expect(await ada.collections("hidden")).toEqual([]);
  }));
