// The pools with their machines, above the list of agents.
import { type PoolInfo, type PoolMachineInfo, runnerText } from "../../../src/kernel/agents/pools.ts";
import { useView } from "../api/history.ts";
import { Link } from "../components/link.tsx";
import { ErrorMessage, StateLabel } from "../components/status.tsx";
import { formatNumber } from "../format.ts";
import { useSelectedTime } from "../health/use-masters.ts";

/** The machines that are not open come first. */
const MACHINES_SHOWN_MAX = 30;

/** Shows nothing in a cluster without pools. */
export function Pools() {
  const { data, error } = useView("pools", { now: String(useSelectedTime()) });
  if (data === null || data.pools.length === 0) return null;
  return (
    <section className="cards" aria-label="Pools">
      <ErrorMessage error={error} />
      {data.pools.map((pool) => (
        <PoolCard key={pool.name} pool={pool} />
      ))}
    </section>
  );
}

function PoolCard({ pool }: { readonly pool: PoolInfo }) {
  const { name, size, wanted, min, max, machineHours, machine, ephemeral, reserved, hasRunner } = pool;
  const machines = pool.machines.toSorted((a, b) => Number(a.phase === "open") - Number(b.phase === "open"));
  const figures = [
    `Size ${formatNumber(size)}`,
    wanted === null ? `maximum ${max}` : `wanted ${formatNumber(wanted)} · minimum ${min} · maximum ${max}`,
    `${machineHours.toFixed(1)} machine hours`,
  ];
  return (
    <article>
      <h2>Pool {name}</h2>
      <p>
        {figures.join(" · ")}
        <span className="cell-note">
          {[ephemeral && "ephemeral", reserved && "reserved", machine].filter(Boolean).join(" · ")}
        </span>
        {hasRunner !== null && (
          <span className="cell-note">tepui pool run: {runnerText(name, hasRunner)}</span>
        )}
      </p>
      {pool.problems.map((text) => (
        <p key={text} className="notice">
          {text}
        </p>
      ))}
      {[...Map.groupBy(machines.slice(0, MACHINES_SHOWN_MAX), ({ reason }) => reason)].map(
        ([reason, alike]) => (
          <p key={reason}>
            {alike.map((each) => (
              <Machine key={each.agentId ?? each.name} machine={each} />
            ))}
            {reason !== null && (
              <span className="cell-note">
                {alike.length === 1 ? "It" : "Each"} stays because {reason}.
              </span>
            )}
          </p>
        ),
      )}
      {machines.length > MACHINES_SHOWN_MAX &&
        `and ${formatNumber(machines.length - MACHINES_SHOWN_MAX)} more`}
    </article>
  );
}

function Machine({ machine: { name, phase, agentId } }: { readonly machine: PoolMachineInfo }) {
  return (
    <span className="chip">
      {agentId === null ? name : <Link page={`agents/${encodeURIComponent(agentId)}`}>{name}</Link>}{" "}
      <StateLabel name={phase} />
    </span>
  );
}
