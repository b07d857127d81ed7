import { performance } from "../real-timers.ts";

/**
 * Zeros between two syncs: a sync of another file on the same disk waits for these, too. They are
 * never written to, so the system needs no memory for them.
 */
const ZEROS: Uint8Array = new Uint8Array(2 << 20);
/** The shortest write, and what a write takes on for each millisecond of the one before. */
const PIECE_BYTES: number = 128 << 10;
/** Zeros for each byte that was logged meanwhile. A log needs two, for it begins its next segment half way through one. */
const LEAD_FACTOR = 8;

/** The calls of a file that `fillWithZeros` needs. */
export interface ZeroTarget {
  /** Answers how many bytes were written, one at least. */
  write(zeros: Uint8Array, position: number): Promise<number>;
  sync(): Promise<void>;
  /** Bytes of all durable writes to its disk so far. */
  loggedBytes(): number;
}

/**
 * Makes [from, to) durable zeros, in short writes. Each waits for a turn of the event loop, so they grow with the
 * turns' length, and with what the logs write meanwhile.
 *
 * On ext4, a write of 2 MiB kept a core busy for 4 to 8 ms, and made later small writes to that place slower. With a fixed
 * short length, a segment would take 2.5 s beside turns of 5 ms, while writers may be waiting for it. Node.js has no
 * `fallocate`, and after one the first write to each block would still change metadata.
 */
export async function fillWithZeros(target: ZeroTarget, from: number, to: number): Promise<void> {
  let pieces = 1;
  for (let at = from; at < to;) {
    for (const end = Math.min(to, at + ZEROS.length); at < end;) {
      const startMs = performance.now();
      const logged = target.loggedBytes();
      at += await target.write(ZEROS.subarray(0, Math.min(pieces * PIECE_BYTES, end - at)), at);
      const lead = (LEAD_FACTOR * (target.loggedBytes() - logged)) / PIECE_BYTES;
      pieces = Math.round(Math.max(1, performance.now() - startMs, lead));
    }
    await target.sync();
  }
}
