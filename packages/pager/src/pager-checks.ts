/** The checks of a user's arguments, for `openPager` and its pager. */
import { FIRST_FORMAT, newestFormat } from "@kvs/codec/internal";
import {
  type CallChecks,
  type Check,
  type Environment,
  KvsError,
  aBoolean,
  aSynchronousFunction,
  badArgument,
  integerFrom,
  numberFrom,
  objectWith,
  optional,
  optionsOf,
  requireBytes,
  requireFunction,
  requireInteger,
  satisfying,
  secretObjectWith,
  withChecks,
} from "@kvs/env/internal";
import { BITMAP_BITS, type Extent, bitmapPageOf } from "./bitmap.ts";
import { HEADER_COPIES, REGIONS_MAX } from "./file-header.ts";
import { type FreeSpace } from "./free-space.ts";
import { type LogGate } from "./log-gate.ts";
import {
  PAGE_BITMAP,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PAGE_OVERFLOW,
  pageIdOf,
  pageType,
} from "./page-header.ts";
import { type PageId } from "./page-id.ts";
import { type Frame } from "./page-miss.ts";
import { PageView } from "./page-view.ts";
import { Pager } from "./pager.ts";

const UINT32_MAX: number = 2 ** 32 - 1;

const aCount = integerFrom(0);
const aUint32 = integerFrom(0, UINT32_MAX);
const aContentPage = integerFrom(HEADER_COPIES, UINT32_MAX);
const aView = satisfying("a PageView", (value) => value instanceof PageView);

export const checkOpenOptions: Check = optionsOf({
  memoryBytes: numberFrom(0),
  gate: objectWith({ durableLsn: numberFrom(0), makeDurable: requireFunction }),
  fileId: aUint32,
  epoch: aUint32,
  keys: secretObjectWith({ currentId: integerFrom(1, UINT32_MAX), cipherOf: requireFunction }),
  onlySealed: aBoolean,
  onFailure: requireFunction,
});

/** A gate that resolves too early fails the write, where the pager alone would end the process. */
export function checkedGate(gate: LogGate): LogGate {
  return {
    get durableLsn() {
      return gate.durableLsn;
    },
    async makeDurable(lsn) {
      await gate.makeDurable(lsn);
      numberFrom(lsn)("gate.durableLsn after makeDurable", gate.durableLsn);
    },
  };
}

/** Makes a pager and its `space` check their arguments. */
export function checkPager(
  pager: Pager,
  hooks: Environment["hooks"],
  requireOpen: () => void,
): void {
  const checks = { ...pagerChecks(pager, hooks), requireOpen };
  const open = withChecks(withHeaderChecks(pager), checks);
  Object.setPrototypeOf(pager, withChecks(open, inspectionChecks(pager)));
  const { space } = pager;
  Object.setPrototypeOf(space, withChecks(Object.getPrototypeOf(space), spaceChecks(pager)));
}

function pagerChecks(pager: Pager, hooks: Environment["hooks"]): CallChecks<Pager> {
  const fetch = { id: aContentPage, view: aView, runPages: optional(numberFrom(0)) };
  const attempt = { body: aSynchronousFunction };
  const stretch = { from: aUint32, countMax: numberFrom(1) };
  return {
    throwing: {
      fetch,
      fetchOrLoad: fetch,
      attemptSync: attempt,
      attemptNow: attempt,
      requireFrames: { count: integerFrom(0, pager.frameCount) },
      create: {
        id: (name, id) => requireInteger(name, id as number, HEADER_COPIES, pager.pageCount - 1),
        view: aView,
        bodyBytes: optional(integerFrom(0, PAGE_BYTES - PAGE_HEADER_BYTES)),
      },
      dirtied: { frame: aFrameOf(pager), lsn: aCount },
    },
    rejecting: {
      attempt,
      grow: { pages: integerFrom(1) },
      extend: {},
      trimTail: { options: optionsOf({ keepPages: aCount, stepPages: numberFrom(1) }) },
      flushBefore: {
        lsn: numberFrom(0),
        options: optionsOf({
          sliceFrames: numberFrom(1),
          syncPages: numberFrom(0),
          lastPage: numberFrom(0),
        }),
      },
      writeHeader: { header: aHeaderOf(pager, hooks) },
      pagesUnderOldKeys: stretch,
      scrub: {
        ...stretch,
        control: objectWith({ whileUnchanged: requireFunction, pause: requireFunction }),
      },
    },
  };
}

/** The calls that do no harm after `close`. */
function inspectionChecks(pager: Pager): CallChecks<Pager> {
  const frame = aFrameOf(pager);
  return {
    throwing: {
      preload: { id: aUint32 },
      peek: { id: aUint32, view: aView },
      point: { frame, view: aView },
      pageIn: { frame: aCount },
      pageLsnOf: { frame },
      drop: { id: aUint32 },
      lsnInMemory: { id: aUint32 },
      growthBytes: { pages: aCount },
      isAsWritten: { id: aUint32, page: requireBytes },
      poison: { error: satisfying("a KvsError", (value) => value instanceof KvsError) },
    },
    rejecting: {},
  };
}

function aFrameOf(pager: Pager): Check {
  const pageIn = Pager.prototype.pageIn.bind(pager);
  return satisfying(
    "the result of fetch or create in this turn",
    (frame) => typeof frame === "number" && pageIn(frame) !== undefined,
  );
}

/** A wrong field would be written as zero, or would make a file that cannot be opened again. */
function aHeaderOf(pager: Pager, hooks: Environment["hooks"]): Check {
  const { fileId } = pager.header;
  return objectWith({
    format: optional(integerFrom(FIRST_FORMAT, newestFormat(hooks))),
    storeId: objectWith({ 0: aUint32, 1: aUint32 }),
    fileId: satisfying(`the id of this file, ${fileId}`, (value) => value === fileId),
    checkpointLsn: aCount,
    redoLsn: aCount,
    catalogRoot: aUint32,
    regionCount: integerFrom(0, REGIONS_MAX),
    epoch: aUint32,
    publishedTimestamp: aCount,
    nextTreeId: aUint32,
    isClean: aBoolean,
    history: optional(
      objectWith({ logEpoch: aUint32, base: aCount, windowMs: aCount, sweptTs: aCount }),
    ),
  });
}

/**
 * Returns a prototype that keeps pages with a wrong header off the disk, where they would count as
 * damaged. A new page may be formatted after its `dirtied`, so a blank header is checked again when
 * the attempt ends, or before a flush. A page that is still blank then is dropped.
 */
function withHeaderChecks(pager: Pager): Pager {
  const plain = {
    dirtied: pager.dirtied.bind(pager),
    attempt: pager.attempt.bind(pager),
    flushBefore: pager.flushBefore.bind(pager),
  };
  const view = new PageView();
  const blankPages = new Set<PageId>();
  const requireFormatted = (): void => {
    if (blankPages.size === 0) return;
    const wrong = [...blankPages].filter((id) => pager.peek(id, view) && !hasHeaderOf(view, id));
    blankPages.clear();
    for (const id of wrong) pager.drop(id);
    if (wrong.length > 0) throw wrongHeader(wrong[0]!);
  };
  const overrides: Pick<Pager, keyof typeof plain> = {
    dirtied(frame: Frame, lsn) {
      const id = pager.pageIn(frame)!;
      pager.point(frame, view);
      if (!hasHeaderOf(view, id)) {
        if (pageIdOf(view) !== 0 || (pageType(view) as number) !== 0) throw wrongHeader(id);
        blankPages.add(id);
      }
      plain.dirtied(frame, lsn);
    },
    attempt: (body) =>
      plain.attempt(() => {
        const result = body();
        requireFormatted();
        return result;
      }),
    async flushBefore(lsn, options) {
      requireFormatted();
      await plain.flushBefore(lsn, options);
    },
  };
  return Object.assign(Object.create(Pager.prototype) as Pager, overrides);
}

function hasHeaderOf(view: PageView, id: PageId): boolean {
  const type = pageType(view);
  return pageIdOf(view) === id && type >= PAGE_BITMAP && type <= PAGE_OVERFLOW;
}

function wrongHeader(id: PageId): KvsError {
  const message =
    `the header of page ${id} must be as written by formatPage, with this page id and a content type; ` +
    `format a new page, and put your data after its first ${PAGE_HEADER_BYTES} bytes`;
  return new KvsError("BAD_ARGUMENT", message, { outcome: "none", details: { argument: "frame" } });
}

function spaceChecks(pager: Pager): CallChecks<FreeSpace> {
  const { space } = pager;
  const anExtent = objectWith({ first: aContentPage, count: integerFrom(1, BITMAP_BITS) });
  const anExtentThat = (expected: string, isFree: boolean): Check => {
    return (name, value) => {
      anExtent(name, value);
      const { first, count } = value as Extent<PageId>;
      const bitmap = bitmapPageOf(first);
      for (let id = first; id < first + count; id++) {
        const isInPlace = id < pager.pageCount && id !== bitmap && bitmapPageOf(id) === bitmap;
        if (!isInPlace || space.isFree(id) !== isFree) throw badArgument(name, expected, value);
      }
    };
  };
  const theNextRegion = satisfying("equal to regionCount", (value) => value === space.regionCount);
  return {
    throwing: {
      take: { countMax: integerFrom(1) },
      findBelow: { count: numberFrom(1), end: numberFrom(0) },
      takeAt: { extent: anExtentThat("a range of free pages within one region of the file", true) },
      release: {
        extent: anExtentThat("a range of allocated pages within one region of the file", false),
      },
      isFree: { id: aUint32 },
      needsBitmapPage: { extent: objectWith({ first: aUint32 }) },
      beginRegion: { region: theNextRegion },
    },
    rejecting: {
      load: {
        regionCount: (name, count) =>
          requireInteger(name, count as number, space.regionCount, REGIONS_MAX),
      },
    },
  };
}
