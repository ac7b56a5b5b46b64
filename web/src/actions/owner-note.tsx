// Says whose work an action affects.
import { useIdentity } from "../api/identity.ts";

export function OwnerNote({ subject, owner }: { readonly subject: string; readonly owner: string | null }) {
  const user = useIdentity()?.name;
  if (!owner) return null;
  if (owner === user) return <p>This {subject} is yours.</p>;
  return (
    <p className="notice">
      This {subject} belongs to <strong>{owner}</strong>.
    </p>
  );
}
