/** A code of docs/errors.md. The build replaces this declaration with the union of them all. */
export type KvsErrorCode = string;
