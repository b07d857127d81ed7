/**
 * The two levels of owners. Anybody may sign up many times, so the users of a site cannot each have
 * a share of a pool. Together they are one owner, the *group*, and each *subject* gets a part of
 * the group's share.
 *
 *   pool ─┬─ the user "app"
 *         └─ the issuer of ruled JWTs ─┬─ the subject "ada" of the issuer of ruled JWTs
 *                                      └─ the subject "bob" of the issuer of ruled JWTs
 *
 * A subject's name contains the name of its group. So the layers that pass an owner along, and the
 * network thread, need only that one string.
 */

const PREFIX = 'the subject "';
const SEPARATOR = '" of ';

/** The part that a subject may hold of what the other subjects leave of their group's share. */
export const SUBJECT_SHARE: number = 1 / 2;

/** The owner name of a subject. Quotes in `subject` are escaped, so it cannot name another group. */
export function subjectOwner(subject: string, group: string): string {
  const escaped = JSON.stringify(subject).slice(1, -1).replaceAll('\\"', "\\u0022");
  return PREFIX + escaped + SEPARATOR + group;
}

/** The group of a subject; `undefined` for any other owner. */
export function groupOfOwner(owner: string | undefined): string | undefined {
  if (owner === undefined || !owner.startsWith(PREFIX)) return undefined;
  return owner.slice(owner.indexOf(SEPARATOR, PREFIX.length) + SEPARATOR.length);
}

/** Whether `name` is `owner` itself, or one of its subjects. */
export function belongsToOwner(name: string | undefined, owner: string): boolean {
  return name === owner || groupOfOwner(name) === owner;
}

/** A subject as `TurnBudget.owner`. */
export class SubjectTurns {
  readonly name: string;
  readonly group: string;

  constructor(subject: string, group: string) {
    this.name = subjectOwner(subject, group);
    this.group = group;
  }
}
