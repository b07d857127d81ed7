import { varintLength, writeVarint } from "./varint.ts";

/**
 * Assembles functions into a WebAssembly module with one memory of a fixed size, and instantiates it. The few loops that need
 * SIMD are written with this, so that their source is what runs, and no compiler is needed.
 *
 * Node.js reserves up to 10 GB of address space for a WebAssembly memory.
 *
 * Source: WebAssembly Core Specification 2.0, chapter 5.
 *
 * @returns `undefined` where the process has no WebAssembly, no SIMD, or no address space for the memory.
 */
export function instantiateWasm<Name extends string>(
  functions: Readonly<Record<Name, WasmFunction>>,
  memoryBytes: number,
): WasmExports<Name> | undefined {
  try {
    const { Instance, Module } = (globalThis as unknown as Globals).WebAssembly;
    return new Instance(new Module(assemble(functions, memoryBytes))).exports as WasmExports<Name>;
  } catch {
    return undefined;
  }
}

export interface WasmFunction {
  /** Parameters and locals share one numbering, which begins with the parameters. */
  readonly parameters: readonly WasmType[];
  readonly locals: readonly WasmType[];
  readonly results: readonly WasmType[];
  /** The instructions, without the final `end`. */
  readonly code: readonly number[];
}

type WasmType = "i32" | "f64" | "v128";

type WasmExports<Name extends string> = Readonly<
  Record<Name, (...parameters: number[]) => number>
> & { readonly memory: { readonly buffer: ArrayBuffer } };

/** An instruction that loads or stores at `offset` bytes behind an address, which need not be aligned. */
export function wasmAccess(instruction: readonly number[], offset: number): number[] {
  return [...instruction, UNALIGNED, ...varint(offset)];
}

/** What is used of the global, whose types come only with those of browsers. */
interface Globals {
  readonly WebAssembly: {
    readonly Module: new (bytes: Uint8Array) => object;
    readonly Instance: new (module: object) => { readonly exports: unknown };
  };
}

const MAGIC_AND_VERSION = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const SECTION = { type: 1, function: 3, memory: 5, export: 7, code: 10 } as const;
const TYPE = { i32: 0x7f, f64: 0x7c, v128: 0x7b } as const;
const FUNCTION_TYPE = 0x60;
const EXPORT = { function: 0, memory: 2 } as const;
const END = 0x0b;
const UNALIGNED = 0;
const HAS_MINIMUM = 0;
const PAGE_BYTES = 0x1_0000;

function assemble(byName: Readonly<Record<string, WasmFunction>>, memoryBytes: number): Uint8Array {
  const functions = Object.values(byName);
  const signatures = functions.map(({ parameters, results }) =>
    [FUNCTION_TYPE].concat(typesOf(parameters), typesOf(results)),
  );
  const signatureNumbers = functions.map((_, index) => [index]);
  const exports = Object.keys(byName).map((text, index) =>
    name(text).concat(EXPORT.function, index),
  );
  const bodies = functions.map(({ locals, code }) =>
    sized([locals.length, ...locals.flatMap((type) => [1, TYPE[type]]), ...code, END]),
  );
  return Uint8Array.from([
    ...MAGIC_AND_VERSION,
    ...section(SECTION.type, signatures),
    ...section(SECTION.function, signatureNumbers),
    ...section(SECTION.memory, [[HAS_MINIMUM, ...varint(Math.ceil(memoryBytes / PAGE_BYTES))]]),
    ...section(SECTION.export, [...exports, [...name("memory"), EXPORT.memory, 0]]),
    ...section(SECTION.code, bodies),
  ]);
}

function typesOf(types: readonly WasmType[]): number[] {
  return sized(types.map((type) => TYPE[type]));
}

function section(id: number, items: readonly (readonly number[])[]): number[] {
  return [id, ...sized([items.length, ...items.flat()])];
}

function name(text: string): number[] {
  return sized(Array.from(text, (character) => character.charCodeAt(0)));
}

function sized(bytes: readonly number[]): number[] {
  return [...varint(bytes.length), ...bytes];
}

function varint(value: number): number[] {
  const bytes = new Uint8Array(varintLength(value));
  writeVarint(bytes, 0, value);
  return [...bytes];
}
