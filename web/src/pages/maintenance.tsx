// The maintenance page: drained and deactivated agents, and the maintenance schedule.

import { useView } from "../api/history.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { formatDateTime, formatNumber } from "../format.ts";

type Maintenance = View<"maintenance">;

export function MaintenancePage() {
  const { data, error } = useView("maintenance");
  if (data === null) return <Loading error={error} />;
  const { machines, agents } = data;
  return (
    <section>
      <h1>Maintenance</h1>
      <ErrorMessage error={error} />
      <h2 className="section-title">Drained and deactivated agents</h2>
      <div className="scroll">
        {agents.length === 0 ? (
          <p className="empty">
            No agents are drained or deactivated. Drain one with <code>tepui agents drain HOST</code>.
          </p>
        ) : (
          <AgentTable agents={agents} />
        )}
      </div>
      <h2 className="section-title">Maintenance windows</h2>
      <div className="scroll">
        {machines.length === 0 ? (
          <p className="empty">No maintenance is scheduled.</p>
        ) : (
          <MachineTable machines={machines} />
        )}
      </div>
    </section>
  );
}

function AgentTable({ agents }: Pick<Maintenance, "agents">) {
  return (
    <table>
      <thead>
        <tr>
          <th>Agent</th>
          <th>State</th>
          <th className="number">Remaining tasks</th>
          <th className="number">Since</th>
        </tr>
      </thead>
      <tbody>
        {agents.map(({ id, host, agentName = host, state, since, willGo, tasks }) => (
          <tr key={id}>
            <td>
              <Link page={`agents/${encodeURIComponent(id)}`}>{agentName}</Link>
            </td>
            <td>
              <StateLabel name={state} />
              {willGo && " (will be marked gone)"}
            </td>
            <td className="number">{formatNumber(tasks)}</td>
            <td className="number">
              <time>{formatDateTime(since)}</time>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function MachineTable({ machines }: Pick<Maintenance, "machines">) {
  return (
    <table>
      <thead>
        <tr>
          <th>Machine</th>
          <th>State</th>
          <th>Start</th>
          <th>End</th>
          <th className="number">Tasks</th>
        </tr>
      </thead>
      <tbody>
        {machines.map(({ name, state, from, until, tasks }) => (
          <tr key={name}>
            <td>{name}</td>
            <td>
              <StateLabel name={state} />
            </td>
            <td>{formatDateTime(from)}</td>
            <td>{until === null ? "indefinite" : formatDateTime(until)}</td>
            <td className="number">{formatNumber(tasks)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
