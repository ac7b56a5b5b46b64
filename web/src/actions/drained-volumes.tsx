// Lists the volumes that a drain from the web UI leaves on the agent, and the tasks that then cannot run anywhere.
import { useQuery } from "@tanstack/react-query";
import type { VolumeListing } from "../../../src/contract/named-volumes.ts";
import { errorMessage, proxyRequest } from "../api/proxy.ts";

/** Asks the leader, because the volumes view leaves out those of users' own frameworks. */
export function DrainedVolumes({ id, host }: { readonly id: string; readonly host: string }) {
  const { data, error } = useQuery({
    queryKey: ["drained-volumes"],
    queryFn: () => proxyRequest<VolumeListing>("leader/tepui/v1/volumes"),
    gcTime: 0,
    retry: false,
  });
  if (error !== null) return <p className="error">Cannot list the agent's volumes: {errorMessage(error)}</p>;
  if (data === undefined) return <p className="muted">Looking for volumes on the agent…</p>;
  const volumes = data.volumes.filter(({ agentId, isFree }) => agentId === id && !isFree);
  if (volumes.length === 0) return null;
  return (
    <>
      <p className="notice">
        {volumes.every(({ driver }) => driver)
          ? "The tasks of these volumes stop, even if no other agent has room."
          : "These volumes stay on the agent, and their tasks cannot run until it is reactivated."}{" "}
        To move them, run <code>tepui agents drain {host}</code> instead.
      </p>
      <ul>
        {volumes.map(({ name, owner, users, driver }) => (
          <li key={`${name} ${owner}`}>
            {name}
            {driver && " (on Ceph, so another agent can take it over)"}
            {users.length > 0 && `: stops ${users.map(({ taskId }) => taskId).join(", ")}`}
          </li>
        ))}
      </ul>
    </>
  );
}
