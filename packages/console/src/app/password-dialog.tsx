import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api } from "../api/api.ts";
import { useSession } from "../api/session.ts";
import { FormDialog } from "../ui/dialog.tsx";
import { TextField } from "../ui/field.tsx";

/** Changes the password of the caller, which needs no right. The new password ends the token. */
export function PasswordDialog({ onClose }: { onClose: () => void }): VNode {
  const [oldPassword, setOld] = useState("");
  const [newPassword, setNew] = useState("");
  const [repeated, setRepeated] = useState("");
  const { logOut } = useSession();
  const save = async (api: Api): Promise<void> => {
    requireSame(newPassword, repeated);
    await api.put("/me/password", { body: { oldPassword, newPassword } });
    logOut?.();
  };
  return (
    <FormDialog
      title="Change my password"
      action="Change and log out"
      onSubmit={save}
      onClose={onClose}
    >
      <TextField
        label="Old password"
        type="password"
        autocomplete="current-password"
        required
        value={oldPassword}
        onValue={setOld}
      />
      <TextField
        label="New password"
        type="password"
        autocomplete="new-password"
        required
        value={newPassword}
        onValue={setNew}
      />
      <TextField
        label="New password again"
        type="password"
        autocomplete="new-password"
        required
        value={repeated}
        onValue={setRepeated}
      />
    </FormDialog>
  );
}

export function requireSame(password: string, repeated: string): void {
  if (password !== repeated) throw new Error("the passwords do not match");
}
