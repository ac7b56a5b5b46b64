// The agent details page: resources, attributes, frameworks and tasks.

import { GATE_TEXTS } from "../../../src/kernel/agents/oversubscription.ts";
import { AgentActions } from "../actions/cluster-actions.tsx";
import { DrainProgress } from "../actions/drain-progress.tsx";
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { UsageBar } from "../components/meter.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { formatCount, formatDateTime, formatMemory } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { UsageChart } from "../usage/chart.tsx";
import { AbsentAgent } from "./absent-agent.tsx";
import { agentAddress } from "./agents.tsx";
import { TaskList } from "./lists.tsx";

export function AgentPage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error } = useView(`agents/${encodeURIComponent(id)}`);
  if (data === null) return <Loading error={error} />;
  const { host, port, name, state, keptOut, attributes, frameworks } = data;
  return (
    <>
      <section>
        <header className="page-header">
          <h1>{name ?? `${host}:${port}`}</h1>
          <StateLabel name={state} />
          {keptOut !== null && <StateLabel name={keptOut} />}
          {at === "" && (
            <span className="actions">
              <AgentActions id={id} host={name ?? host} tasks={data.tasks} isDeactivated={keptOut !== null} />
            </span>
          )}
        </header>
        <ErrorMessage error={error} />
        {data.absentSince !== undefined && <AbsentAgent agent={data} since={data.absentSince} />}
        {at === "" && <DrainProgress id={id} isDeactivated={keptOut !== null} />}
        {data.diskPressure !== "none" && (
          <p className="notice">
            The disk of this agent's work directory is{" "}
            {data.diskPressure === "full" ? "full" : "low on space"}. It holds sandboxes, logs and volumes.
            Run <code>tepui doctor</code> on the machine for details.
          </p>
        )}
        <div className="cards">
          <article className="allocation">
            <h2>Allocation</h2>
            <UsageBar label="CPUs" used={data.cpusUsed} held={data.held?.cpus} total={data.cpus} />
            <UsageBar label="Memory" used={data.memUsed} held={data.held?.mem} total={data.mem} isMemory />
            <UsageBar label="Disk" used={data.diskUsed} held={data.held?.disk} total={data.disk} isMemory />
            {data.gpus > 0 && (
              <UsageBar label="GPUs" used={data.gpusUsed} held={data.held?.gpus} total={data.gpus} />
            )}
            <p className="muted">
              {frameworks.length === 0 && "No framework has tasks on this agent."}
              {frameworks.map((framework) => (
                <Link
                  key={framework.id}
                  page={`frameworks/${encodeURIComponent(framework.id)}`}
                  className="chip"
                >
                  {framework.name}: {formatCount(framework.tasks, "task")}
                </Link>
              ))}
            </p>
          </article>
          {data.revocable && (
            <article className="allocation">
              <h2>Revocable resources</h2>
              <UsageBar label="CPUs" used={data.revocable.cpusUsed} total={data.revocable.cpus} />
              <UsageBar label="Memory" used={data.revocable.memUsed} total={data.revocable.mem} isMemory />
              <p className="muted">The free part is {GATE_TEXTS[data.revocable.gate]}.</p>
            </article>
          )}
          <article>
            <h2>Details</h2>
            <PropertyList
              items={[
                ["ID", <code key="id">{data.id}</code>],
                ["Address", agentAddress(data)],
                ["Registered", formatDateTime(data.registeredAt)],
                ["Version", data.version],
                [
                  "Resources",
                  data.resources === "" ? (
                    formatMemory(data.mem)
                  ) : (
                    <code key="resources">{data.resources}</code>
                  ),
                ],
              ]}
            />
            {/* A separate list: operators choose attribute names, which may collide with the labels above. */}
            <PropertyList items={Object.entries(attributes)} />
          </article>
          <UsageChart scope={{ agent: id }} />
        </div>
      </section>
      <TaskList title="Tasks" fixedFilters={{ agentId: id }} />
    </>
  );
}
