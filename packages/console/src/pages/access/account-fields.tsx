/** The parts that the pages of users, keys and roles share. */
import { type ComponentChildren, type VNode } from "preact";
import { useLoad } from "../../api/use-load.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { type AccountDraft, LIMIT_TITLES, type LimitName, type Role } from "./accounts.ts";

export function AccountFields({
  draft,
  onDraft,
}: {
  draft: AccountDraft;
  onDraft: (draft: AccountDraft) => void;
}): VNode {
  const defined = useLoad((api, signal) => api.get<Role[]>("/roles", { signal }), []);
  const names = defined.value?.map(({ name }) => name) ?? [];
  return (
    <>
      <Lines
        title="Roles"
        noun="role"
        lines={draft.roles}
        blank={{ role: "read", database: "" }}
        onLines={(roles) => onDraft({ ...draft, roles })}
      >
        {(line, change) => (
          <>
            <SelectField
              label="Role"
              options={[...new Set([...names, line.role])]}
              value={line.role}
              onValue={(role) => change({ role })}
            />
            <TextField
              label="In the database"
              placeholder="all databases"
              value={line.database}
              onValue={(database) => change({ database })}
            />
          </>
        )}
      </Lines>
      <ErrorNotice error={defined.error} />
      <details class="access-limits">
        <summary>Limits</summary>
        <div>
          {(Object.keys(LIMIT_TITLES) as LimitName[]).map((name) => (
            <TextField
              key={name}
              label={LIMIT_TITLES[name]}
              placeholder="server default"
              value={draft.limits[name] ?? ""}
              onValue={(text) => onDraft({ ...draft, limits: { ...draft.limits, [name]: text } })}
            />
          ))}
        </div>
      </details>
    </>
  );
}

export interface LinesProps<Line> {
  readonly title: string;
  /** What one line is, for the buttons. */
  readonly noun: string;
  readonly lines: readonly Line[];
  readonly blank: Line;
  readonly onLines: (lines: readonly Line[]) => void;
  /** The fields of one line. */
  readonly children: (line: Line, change: (members: Partial<Line>) => void) => ComponentChildren;
}

/** A list in a form, to which the user adds lines. */
export function Lines<Line>({
  title,
  noun,
  lines,
  blank,
  onLines,
  children,
}: LinesProps<Line>): VNode {
  return (
    <fieldset class="stack access-lines" aria-label={title}>
      {lines.map((line, at) => (
        <div key={at} class="access-line" role="group" aria-label={`${noun} ${at + 1}`}>
          <div class="row">
            {children(line, (members) => onLines(lines.with(at, { ...line, ...members })))}
          </div>
          <Button
            kind="quiet"
            icon="close"
            label={`Remove this ${noun}`}
            onClick={() => onLines(lines.toSpliced(at, 1))}
          />
        </div>
      ))}
      <div>
        <Button isSmall icon="plus" onClick={() => onLines([...lines, blank])}>
          Add a {noun}
        </Button>
      </div>
    </fieldset>
  );
}

export function RoleBadges({ roles }: { roles: readonly string[] }): VNode {
  if (roles.length === 0) return <span class="muted">none</span>;
  return (
    <div class="row access-roles">
      {roles.map((role) => (
        <Badge key={role} kind={role === "admin" ? "accent" : "plain"}>
          {role}
        </Badge>
      ))}
    </div>
  );
}

/** A name in a table. It cannot reorder the text around it, whatever direction it has. */
export function Name({ name }: { name: string }): VNode {
  return (
    <bdi class="access-name" title={name}>
      {name}
    </bdi>
  );
}

export function RowActions(props: {
  name: string;
  removal?: string;
  onEdit: () => void;
  onRemove: () => void;
}): VNode {
  const { name, removal = "Delete" } = props;
  return (
    <>
      <Button kind="quiet" isSmall icon="edit" label={`Edit ${name}`} onClick={props.onEdit} />
      <Button
        kind="quiet"
        isSmall
        icon="trash"
        label={`${removal} ${name}`}
        onClick={props.onRemove}
      />
    </>
  );
}
