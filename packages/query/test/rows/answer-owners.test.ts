import { Transactions } from "@kvs/txn";
import { expect, test } from "vitest";
import { FIRST_SPACE, groupBytesOf, rowKey } from "../../src/rows/rows.ts";
import { StoredAnswers } from "../../src/rows/stored-answers.ts";
import { newStorage, withRows } from "../fixture.ts";

const VALUE = Uint8Array.of(1);
const WRITE = { session: 1, floor: 1, isRepeated: false };

test("the marks of a tenant's answers, which a full window has forgotten, fail no transaction of another", () =>
  withRows(newStorage(), async (rows, store, environment) => {
    const transactions = new Transactions(environment, {
      source: store,
      log: store.commitLog,
      windowKeysMax: 20,
      keySpaces: { ownerOf: () => undefined, groupBytesOf },
    });
    const answers = new StoredAnswers(rows);
    const quiet = transactions.begin();
    await quiet.get(rowKey(FIRST_SPACE, VALUE));
    await quiet.put(rowKey(FIRST_SPACE, VALUE), VALUE);

    for (let first = 1; first < 6000; first += 1000) {
      const stored = Array.from({ length: 1000 }, (_, at) =>
        answers.mutations({ ...WRITE, sequence: first + at }, VALUE, "loud"),
      ).flat();
      await transactions.write(stored, () => stored);
    }

    await expect(quiet.commit()).resolves.toHaveProperty("version");
    await answers.stop();
  }));
