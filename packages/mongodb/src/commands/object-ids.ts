import { ObjectId } from "@kvs/codec";
import type { Environment } from "@kvs/env";

const COUNTER_VALUES: number = 2 ** 24;

/** Makes ids as MongoDB does: four bytes of seconds, five of this source, and three of a counter. */
export class ObjectIds {
  readonly #environment: Environment;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #counter: number;

  constructor(environment: Environment) {
    this.#environment = environment;
    this.#bytes = environment.random.fill(new Uint8Array(12));
    this.#view = new DataView(this.#bytes.buffer);
    this.#counter = environment.random.below(COUNTER_VALUES);
  }

  next(): ObjectId {
    const { valueSource } = this.#environment;
    if (valueSource !== undefined) return new ObjectId(valueSource.nextObjectId());
    this.#counter = (this.#counter + 1) % COUNTER_VALUES;
    this.#view.setUint32(0, Math.floor(this.#environment.clock.wallMs() / 1000));
    this.#view.setUint8(9, this.#counter >> 16);
    this.#view.setUint16(10, this.#counter & 0xff_ff);
    return new ObjectId(this.#bytes);
  }
}
