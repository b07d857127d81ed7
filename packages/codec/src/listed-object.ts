import { type DocumentValue } from "./document-value.ts";

/** The members of an object, in the order of `Object.keys`. */
export interface MemberLists {
  readonly names: readonly string[];
  readonly values: readonly DocumentValue[];
  /** The encoded object, if the lists were decoded from one. */
  readonly encoded?: Uint8Array;
}

/**
 * Stands for an object with many members: `compareValues` reads its lists, and `encodeDocument` copies its encoding.
 * A plain object with a million members takes V8 100 ms to grow and 800 ms to list, and neither can be interrupted.
 *
 * Its properties are only the members that its maker reads by name. It has no methods, since they would look like members.
 */
export class ListedObject {
  [name: string]: DocumentValue;
  readonly #lists: MemberLists;

  constructor(lists: MemberLists) {
    this.#lists = lists;
  }

  /** The lists of a `ListedObject`; `undefined` for any other object. */
  static listsOf(object: object): MemberLists | undefined {
    return object instanceof ListedObject ? object.#lists : undefined;
  }
}
