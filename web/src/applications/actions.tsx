// Rolls back and removes an application. Each dialog shows the server's dry run before it can be confirmed.
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import type { PartChange } from "../../../src/contract/calls/releases.ts";
import { formatFieldChange } from "../../../src/frameworks/shared/definitions/diff-fields.ts";
import { Action } from "../actions/action.tsx";
import { usePermissions } from "../actions/service-actions.tsx";
import { proxyRequest } from "../api/proxy.ts";
import { navigateTo } from "../navigation.ts";
import { applicationPath } from "./api.ts";
import { PartLink } from "./links.tsx";

export function RollBackApplication({ id }: { readonly id: string }) {
  const send = (query: string) => proxyRequest(`${applicationPath(id)}/rollback?${query}`, "POST");
  const { data: plan, mutateAsync: dryRun } = useMutation({ mutationFn: () => send("dryRun=true") });
  const rollBack = async (force: boolean): Promise<string> => {
    // With the number, a release that finishes while the dialog is open cannot change the target.
    const { restores } = await send(`to=${plan?.restores}&force=${force}`);
    return `Started rolling back ${id.slice(1)} to release ${restores}.`;
  };
  return (
    <Action
      title="Roll back"
      heading={`Roll back ${id.slice(1)}?`}
      permissions={usePermissions(id)}
      prepare={dryRun}
      preview={plan && <Changes title={`Returns to release ${plan.restores}`} changes={plan.changes} />}
      run={rollBack}
    >
      <p>
        The services, the jobs and their secrets return together. Volumes and the number of instances stay as
        they are, and no migration is undone.
      </p>
    </Action>
  );
}

export function RemoveApplication({ id }: { readonly id: string }) {
  const [deletesVolumes, setDeletesVolumes] = useState(false);
  const send = (query: string) => proxyRequest(`${applicationPath(id)}?${query}`, "DELETE");
  const { data: plan, mutateAsync: dryRun } = useMutation({
    mutationFn: () => send("dryRun=true&volumes=true"),
    onMutate: () => setDeletesVolumes(false),
  });
  const remove = async (): Promise<string> => {
    await send(`volumes=${deletesVolumes}`);
    navigateTo({ page: "applications", at: "", query: {} });
    return "Started the removal.";
  };
  const volumes = plan?.volumes ?? [];
  return (
    <Action
      title="Remove"
      heading={`Remove ${id.slice(1)}?`}
      permissions={usePermissions(id)}
      isDangerous
      prepare={dryRun}
      preview={
        <>
          <Changes title="Changes" changes={plan?.changes ?? []} />
          <label className="choice">
            <input
              type="checkbox"
              checked={deletesVolumes}
              onChange={({ target }) => setDeletesVolumes(target.checked)}
            />{" "}
            Also delete the data in its persistent volumes
            {volumes.length > 0 && <strong> and in {volumes.join(", ")}</strong>}
          </label>
        </>
      }
      run={remove}
    >
      <p>This deletes the application with its services, jobs and releases. Its secrets are kept.</p>
    </Action>
  );
}

const VERBS = { new: "created", changed: "updated", deleted: "deleted" } as const;

function Changes({ title, changes }: { readonly title: string; readonly changes: readonly PartChange[] }) {
  return (
    <>
      <p>
        <strong>{title}</strong>
      </p>
      {changes.length === 0 && <p>No service or job changes.</p>}
      <ul>
        {changes.map(({ id, kind, fields }) => (
          <li key={id}>
            <PartLink id={id} /> will be {VERBS[kind]}
            {fields.map((each) => (
              <div key={each.field}>
                <code>{formatFieldChange(each)}</code>
              </div>
            ))}
          </li>
        ))}
      </ul>
    </>
  );
}
