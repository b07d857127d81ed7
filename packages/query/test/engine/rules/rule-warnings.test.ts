import type { DocumentRules } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../../fixture.ts";

const OWN = { _id: "$$user.sub" };
const FREE = { ...OWN, plan: "free" };
const BY_DELETE = 'insert it again with any value of the fixed field "plan"';

test.each<[DocumentRules, string[]]>([
  [{ write: OWN }, []],
  [{ write: OWN, insert: FREE }, [BY_DELETE]],
  [{ write: { plan: { $in: ["free", "trial"] } } }, [BY_DELETE]],
  [{ write: { plan: { $exists: true } } }, [BY_DELETE]],
  [{ write: { plan: { $in: "$$user.sub" } } }, []],
  [{ insert: FREE, delete: { plan: "paid" } }, [BY_DELETE]],
  [{ insert: { plan: "free", n: 1 }, delete: { plan: { $in: ["free"] } } }, []],
  [{ write: { plan: { $gte: "free" } } }, [BY_DELETE]],
  [{ write: { plan: { $in: "$$user.plans" } } }, [BY_DELETE]],
  [{ write: { plan: { $in: ["free", /trial/u] } } }, [BY_DELETE]],
  [{ update: OWN }, []],
  [{ write: OWN, insert: false }, []],
  [{ update: OWN, insert: FREE }, []],
  [{ write: FREE }, []],
  [{ write: { owner: "$$user.sub" } }, []],
])("setRules with a fixed plan and %j warns of %j", (rules, expected) =>
  withDatabase(newStorage(), async (db) => {
    const { warnings } = await db.collection("profiles").setRules({ ...rules, fixed: ["plan"] });

    expect(warnings).toEqual(expected.map((part) => expect.stringContaining(part)));
  }),
);

test("setRules suggests an index for a field that is compared with a converted claim", () =>
  withDatabase(newStorage(), async (db) => {
    const read = { owner: { $toObjectId: "$$user.sub" } };

    const { suggestedIndexes } = await db.collection("notes").setRules({ read });

    expect(suggestedIndexes).toEqual([{ collection: "notes", key: { owner: 1 } }]);
  }));

test("setRules does not warn of a fixed _id", () =>
  withDatabase(newStorage(), async (db) => {
    const rules = { insert: OWN, delete: {}, fixed: ["_id"] };

    const { warnings } = await db.collection("notes").setRules(rules);

    expect(warnings).toEqual([]);
  }));

test("setRules warns of a lookup in a collection that does not exist, if a rule uses it", () =>
  withDatabase(newStorage(), async (db) => {
    const lookup = { from: "members", match: {}, field: "team" };

    const { warnings } = await db.collection("notes").setRules({
      let: { teams: lookup, unused: lookup },
      delete: { team: { $in: "$$teams" } },
    });

    expect(warnings).toEqual([expect.stringContaining("the lookup $$teams matches nothing")]);
  }));
