import { type AccessRequest, type Grant } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withServer } from "../world.ts";
import { codeOf, withAccess } from "./access-world.ts";

const JOINED = [{ $facet: { all: [{ $unionWith: "pay" }] } }];

test("a pipeline needs the right for each collection, also while its cursor is open", () =>
  withAccess({}, async (world) => {
    const grant = (...grants: Grant[]) =>
      world.users.setRole("r", [{ access: "read", collection: "staff" }, ...grants]);
    const [pay, copy] = [
      { access: "read", collection: "pay" },
      { access: "read", collection: "copy" },
    ] as const;
    await world.root.collection("pay").insertMany(Array.from({ length: 600 }, () => ({})));
    await grant();
    const staff = (await world.user("ann", "r")).collection("staff");
    const codes: string[] = [];
    const tryAll = async (...grants: Grant[]): Promise<void> => {
      const out = [{ $out: "copy" }];
      await grant(...grants);
      const cursors = [
        staff.aggregate(JOINED),
        staff.aggregate(out),
        staff.aggregate(out, { bypassValidation: true }),
      ];
      codes.push((await Promise.all(cursors.map((cursor) => codeOf(cursor.toArray())))).join(" "));
    };

    await tryAll(copy);
    await tryAll({ ...copy, access: "write" });
    await tryAll({ access: "read" }, { access: "write" });
    await tryAll({ ...copy, access: "admin" }, pay);
    let seen = 0;
    const reading = async (): Promise<void> => {
      for await (const _ of staff.aggregate([{ $unionWith: "pay" }]))
        if (seen++ === 0) await grant();
    };

    expect(codes).toEqual([
      "FORBIDDEN FORBIDDEN FORBIDDEN",
      "FORBIDDEN FORBIDDEN FORBIDDEN",
      "ok ok FORBIDDEN",
      "ok ok ok",
    ]);
    expect([await codeOf(reading()), seen]).toEqual(["FORBIDDEN", 500]);
  }));

test("a role that reads one collection searches it, and no other through a sub-pipeline", () =>
  withAccess({}, async (world) => {
    for (const name of ["staff", "pay"]) {
      await world.root.collection(name).createIndex({ name: "search" });
      await world.root.collection(name).insert({ name: "Ann" });
    }
    await world.users.setRole("r", [{ access: "read", collection: "staff" }]);
    const ann = await world.user("ann", "r");
    const [staff, pay] = [ann.collection("staff"), ann.collection("pay")];
    const pipeline = [{ $search: { searchBox: { query: "ann" } } }];
    const hidden = [...pipeline, { $unionWith: "pay" }];

    const codes = await Promise.all(
      [
        staff.search("ann"),
        staff.aggregate(pipeline).toArray(),
        pay.search("ann"),
        pay.complete("an"),
        staff.aggregate([{ $lookup: { from: "pay", pipeline, as: "pay" } }]).toArray(),
        staff.aggregate([{ $unionWith: { coll: "pay", pipeline } }]).toArray(),
        staff.aggregate([{ $rankFusion: { input: { pipelines: { hidden } } } }]).toArray(),
      ].map(codeOf),
    );

    expect(codes.join(" ")).toBe("ok ok FORBIDDEN FORBIDDEN FORBIDDEN FORBIDDEN QUERY_BAD_OPERAND");
  }));

test("the program's own check is asked about each collection of a pipeline", async () => {
  const asked: string[] = [];
  const authorize = ({ access, collection, request }: AccessRequest): boolean => {
    if (request.type === "aggregateInto") asked.push(`${access} ${collection}`);
    return collection !== "pay";
  };
  await withServer({ server: { authorize } }, async ({ connect }) => {
    const staff = (await connect()).collection("staff");

    await staff.aggregate([{ $unionWith: "desks" }, { $merge: { into: "copy" } }]).toArray();

    expect(asked).toEqual(["read staff", "read desks", "write copy"]);
    expect(await codeOf(staff.aggregate(JOINED).toArray())).toBe("FORBIDDEN");
  });
});
