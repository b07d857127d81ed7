/** One change of the stored data, which `migrate` runs once. */
export interface Migration {
  /** Unique within its definition. It is recorded in the database, so it never changes. */
  readonly name: string;
  run(step: unknown): Promise<unknown>;
}
