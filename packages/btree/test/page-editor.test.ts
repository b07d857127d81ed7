import { ByteWriter } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { PAGE_BYTES, type PageId, PageView } from "@kvs/pager";
import { expect, test } from "vitest";
import { PageEditor } from "../src/page-editor.ts";
import { PageOps } from "../src/page-op.ts";
import { Probe } from "../src/probe.ts";
import { writeRowInsert } from "../src/row.ts";
import { lowerBound } from "../src/search.ts";
import { entryCount } from "../src/tree-page.ts";
import { utf8 } from "./test-tree.ts";

const NONE = 0 as PageId;
const editor = new PageEditor();

function emptyLeaf(prefix: string): PageView {
  const page = PageView.of(new Uint8Array(PAGE_BYTES));
  const shape = { id: 9 as PageId, level: 0, treeId: 1, next: NONE, firstChild: NONE };
  editor.format(page, shape, utf8(prefix));
  return page;
}

function copyOf(source: PageView, prefix: string, from = 0): PageView {
  const page = emptyLeaf(prefix);
  editor.appendFrom(page, source, from, entryCount(source));
  return page;
}

// Redo depends on it: a log may have been written by code that rebuilt every key.
test.for([0, 0.2, 1])(
  "entries have the same bytes whether or not their prefix changes on the way (%d)",
  (disorder) => {
    const random = createRandom(1);
    const source = emptyLeaf("ab");
    for (let at = 0; at < 40; at++) {
      const place = random.chance(disorder) ? random.below(40) : at;
      const key = utf8(`ab${String.fromCharCode(48 + place)}${"x".repeat(at % 7)}`);
      const probe = new Probe().set(key, key.length, 1 + at);
      const bytes = random.fill(new Uint8Array(random.below(80)));
      const value = { flags: 0, bytes, from: 0, to: bytes.length };
      const writer = new ByteWriter();
      writeRowInsert(writer, source, lowerBound(source, probe), { probe, value });
      new PageOps().apply(source, writer.toBytes(), 0);
    }

    for (const from of [0, 17, 40])
      expect(copyOf(source, "ab", from).u8).toEqual(copyOf(copyOf(source, "a"), "ab", from).u8);
  },
);
