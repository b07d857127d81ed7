import { type DocumentValue, chunksOf } from "@kvs/codec/internal";

/** Work between two looks at the clock. Work is the bytes that are visited times the cost of each. */
export const PAUSE_WORK: number = 64 << 10;

interface Frame {
  readonly array: readonly DocumentValue[];
  readonly visit: (element: DocumentValue, position: number) => void;
  /** The position of the first element, if `array` is a chunk of a longer one. */
  readonly offset: number;
  position: number;
}

/** Nested loops over arrays that can pause. An array that a visit pushes is finished before the next element is visited. */
export class ElementStack {
  readonly #frames: Frame[] = [];

  push(array: Frame["array"], visit: Frame["visit"]): void {
    let offset = array.length;
    for (const chunk of chunksOf(array).toReversed()) {
      offset -= chunk.length;
      this.#frames.push({ array: chunk, visit, offset, position: 0 });
    }
  }

  /** Visits elements until they count as `workMax`, and returns whether it has visited all. */
  run(workMax: number): boolean {
    const frames = this.#frames;
    for (let work = 0; frames.length > 0 && work < workMax;) {
      const frame = frames.at(-1)!;
      if (frame.position === frame.array.length) {
        frames.pop();
      } else {
        const element = frame.array[frame.position]!;
        work += workOf(element);
        frame.visit(element, frame.offset + frame.position++);
      }
    }
    return frames.length === 0;
  }
}

/** The bytes that a value counts as. An object or array counts as a large one: measuring it costs more than a pause. */
export function workOf(value: DocumentValue | undefined): number {
  if (typeof value === "string") return 16 + value.length;
  return typeof value === "object" && value !== null ? 2048 : 16;
}
