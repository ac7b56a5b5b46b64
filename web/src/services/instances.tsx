// A service's instances.
import { Link } from "../components/link.tsx";
import { StateLabel } from "../components/status.tsx";
import { formatDateTime, formatNumber, formatTime } from "../format.ts";
import type { Service } from "./types.ts";

export function InstanceTable({ service }: { readonly service: Service }) {
  const { instances, notShown, frameworkId } = service;
  return (
    <>
      <h2 className="section-title">Instances</h2>
      <div className="scroll">
        {instances.length === 0 && <p className="empty">No instances.</p>}
        {instances.length > 0 && (
          <table>
            <thead>
              <tr>
                <th>Instance</th>
                <th>State</th>
                <th>Agent</th>
                <th className="optional">Version</th>
                <th className="number">Restarts</th>
                <th className="number optional">Since</th>
              </tr>
            </thead>
            <tbody>
              {instances.map((item) => (
                <tr key={item.id}>
                  <td title={item.id}>
                    {item.taskIds.length === 0 || frameworkId === null
                      ? (item.member ?? shortId(item.id))
                      : item.taskIds.map((taskId) => (
                          <Link
                            key={taskId}
                            page={`tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(taskId)}`}
                          >
                            {item.member ?? shortId(item.id)}
                          </Link>
                        ))}
                  </td>
                  <td>
                    <StateLabel name={instanceState(item)} />
                  </td>
                  <td>
                    {item.agentId === null ? (
                      "not placed"
                    ) : (
                      <Link page={`agents/${encodeURIComponent(item.agentId)}`}>
                        {item.agentName ?? item.host}
                      </Link>
                    )}
                  </td>
                  <td className="optional">{versionName(service, item)}</td>
                  <td className="number">{formatNumber(item.restarts)}</td>
                  <td className="number optional">
                    <time title={formatDateTime(item.since)}>{formatTime(item.since)}</time>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {notShown > 0 && <p className="muted">and {formatNumber(notShown)} more</p>}
      </div>
    </>
  );
}

/** Numbered as in the table of versions. */
function versionName(
  { versions, canaries }: Service,
  { id, version, isCurrent }: Service["instances"][number],
): string {
  const index = versions.findIndex((each) => each.version === version);
  if (index === -1) return isCurrent ? "current" : "earlier";
  if (canaries !== undefined)
    return `v${versions.length - index} (${canaries.instances.includes(id) ? "canary" : "stable"})`;
  return `v${versions.length - index}${isCurrent ? "" : " (earlier)"}`;
}

function instanceState({ state, isHealthy, isServing }: Service["instances"][number]): string {
  if (state !== "running") return state;
  if (isHealthy === false) return "unhealthy";
  return isServing ? state : "waiting for checks";
}

/** The first eight digits of the UUID are enough to tell instances apart. */
function shortId(id: string): string {
  return id.replace(/^.*instance-/, "").slice(0, 8);
}
