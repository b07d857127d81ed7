import type { KvsError } from "@kvs/env";
import type { ModifyAnswer, OperationError, PlacedId } from "@kvs/protocol";

/** Only the first errors of a list keep their messages and details, because 100,000 of them would not fit into an answer. */
const MESSAGES_MAX = 1000;

/** Sums the answers of operations. */
export class Total {
  matched = 0;
  #modified = 0;
  #deleted = 0;
  #document: Uint8Array | undefined;
  readonly #inserted: PlacedId[] = [];
  readonly #upserted: PlacedId[] = [];
  readonly #errors: OperationError[] = [];

  add(answer: ModifyAnswer, index: number): void {
    this.matched += answer.matched ?? 0;
    this.#modified += answer.modified ?? 0;
    this.#deleted += answer.deleted ?? 0;
    this.#document ??= answer.document;
    for (const [, id] of answer.inserted ?? []) this.#inserted.push([index, id]);
    for (const [, id] of answer.upserted ?? []) this.#upserted.push([index, id]);
  }

  fail({ code, message, details }: KvsError, index: number): void {
    const keepsMessage = this.#errors.length < MESSAGES_MAX;
    this.#errors.push(
      keepsMessage
        ? { index, code, message, details }
        : { index, code, message: code, details: {} },
    );
  }

  get writtenCount(): number {
    return this.#modified + this.#deleted;
  }

  get answer(): ModifyAnswer {
    return {
      matched: this.matched,
      modified: this.#modified,
      deleted: this.#deleted,
      inserted: this.#inserted,
      upserted: this.#upserted,
      errors: this.#errors.length > 0 ? this.#errors : undefined,
      document: this.#document,
    };
  }
}
