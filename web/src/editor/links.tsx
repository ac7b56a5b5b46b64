// The links to the editor. They are separate from it, so that pages do not load CodeMirror.

import { jobName } from "../../../src/kernel/built-in/task-ids.ts";
import { useIdentity } from "../api/identity.ts";
import { Link } from "../components/link.tsx";
import { useUiLocation } from "../navigation.ts";

export type Kind = "services" | "jobs";

export const NOUNS = { services: "service", jobs: "job" } as const;

/** @param namespace empty for any */
function useIsEditable(namespace: string): boolean {
  const { at } = useUiLocation();
  const { role, memberships = [] } = useIdentity() ?? {};
  const isDeveloper = memberships.some(
    (each) => each.role !== "viewer" && ["", each.namespace].includes(namespace),
  );
  return at === "" && (role !== "member" || isDeveloper);
}

export function NewLink({ kind }: { readonly kind: Kind }) {
  const { namespace } = useUiLocation();
  return (
    useIsEditable(namespace) && (
      <Link className="button" page={`new/${kind}`}>
        New {NOUNS[kind]}
      </Link>
    )
  );
}

interface EditLinkProps {
  readonly kind: Kind;
  readonly id: string;
  /** A table has many of these links, so their accessible names include the id. */
  readonly isInTable?: boolean;
  /** The editor starts with the text of this version. */
  readonly version?: string;
}

export function EditLink({ kind, id, isInTable = false, version = "" }: EditLinkProps) {
  const [namespace = ""] = kind === "jobs" ? id.split(".") : id.slice(1).split("/");
  return (
    useIsEditable(namespace) && (
      <Link
        className={isInTable ? "" : "button"}
        page={`${kind}/${encodeURIComponent(id)}/edit`}
        query={{ version }}
      >
        {version === "" ? "Edit" : "Edit the failed version"}
        {isInTable && (
          <span className="visually-hidden"> {kind === "jobs" ? jobName(id) : id.replace(/^\//, "")}</span>
        )}
      </Link>
    )
  );
}
