/** Names of earlier versions. Programs that use them keep working. */
import { type LoadedLog, type TermSpan } from "./core/log.ts";
import { chunksOf, type SnapshotDraft, type StoredSnapshot } from "./driver/snapshot-store.ts";
import { gatherSnapshot, type SnapshotStream } from "./driver/state-machine.ts";

/** @deprecated Use `gatherSnapshot`. */
export const gatherImage: typeof gatherSnapshot = gatherSnapshot;
/** @deprecated Use `chunksOf`. */
export const piecesOf: typeof chunksOf = chunksOf;
/** @deprecated Use `SnapshotStream`. */
export type ImageStream = SnapshotStream;
/** @deprecated Use `StoredSnapshot`. */
export type StoredImage = StoredSnapshot;
/** @deprecated Use `SnapshotDraft`. */
export type ImageDraft = SnapshotDraft;
/** @deprecated Use `LoadedLog`. */
export type LogImage = LoadedLog;
/** @deprecated Use `TermSpan`. */
export type TermRun = TermSpan;

/** @deprecated Internal to KVS, and always empty. It listed the deliberate bugs that tests could switch on. */
export const MUTANTS: readonly Mutant[] = [];
/** @deprecated See `MUTANTS`. */
export type Mutant = string;
/** @deprecated See `MUTANTS`. */
export const DRIVER_MUTANTS: readonly DriverMutant[] = [];
/** @deprecated See `MUTANTS`. */
export type DriverMutant = string;
/** @deprecated See `MUTANTS`. */
export const LOG_MUTANTS: readonly LogMutant[] = [];
/** @deprecated See `MUTANTS`. */
export type LogMutant = string;
