/** What `change.slow.test.ts` loads, as it is and changed. */
export const TEXT: string = "as it stands";
