// The cluster overview: problems, pending workloads, allocation, usage and recent events.

import { useView } from "../api/history.ts";
import { useIdentity } from "../api/identity.ts";
import { useLiveStatus } from "../api/live-updates.ts";
import type { View } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { UsageBar } from "../components/meter.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { formatNumber } from "../format.ts";
import { ProblemsCard } from "../health/problems.tsx";
import { useUiLocation } from "../navigation.ts";
import { RecentEvents } from "../timeline/recent-events.tsx";
import { UsageChart } from "../usage/chart.tsx";
import { NamespaceQuota } from "./namespace-limits.tsx";
import { PendingList } from "./pending.tsx";

type Overview = View<"overview">;

const PENDING_ROWS_MAX = 5;

export function OverviewPage() {
  const { data, error } = useView("overview");
  const [{ at }, live] = [useUiLocation(), useLiveStatus()];
  if (data === null) return <Loading error={error} />;
  const { leader } = data;
  return (
    <section>
      <header className="page-header">
        <h1>Overview</h1>
        <span className="muted">
          {leader === null || (at === "" && live.leader === null)
            ? "No leader"
            : `Leader: ${leader.id} (term ${leader.term})`}
        </span>
      </header>
      <ErrorMessage error={error} />
      <div className="cards overview">
        <ProblemsCard />
        <PendingWorkloads />
        <article className="summary">
          <h2>Tasks</h2>
          <StateCounts page="tasks" counts={data.tasks} emptyMessage="No active tasks." />
        </article>
        <article className="summary">
          <h2>Agents</h2>
          <StateCounts page="agents" counts={data.agents} emptyMessage="No agents." />
        </article>
        <Allocation overview={data} />
        <UsageChart />
        <RecentEvents />
      </div>
    </section>
  );
}

/** A member, and a user who has selected a namespace, sees its quota instead of the cluster's capacity. */
function Allocation({ overview: { total, used, offered, held } }: { readonly overview: Overview }) {
  const { namespace: selected } = useUiLocation();
  const { role, memberships = [] } = useIdentity() ?? {};
  const own = memberships.map(({ namespace }) => namespace);
  if (role === "member" || selected !== "")
    return (selected === "" ? own : [selected]).map((name) => (
      <article key={name} className="summary allocation" aria-label={`Quota of ${name}`}>
        <h2>
          Quota of{" "}
          <Link page="namespaces" query={{ namespace: name }}>
            {name}
          </Link>
        </h2>
        <NamespaceQuota name={name} />
      </article>
    ));
  return (
    <article className="summary allocation">
      <h2>Allocation</h2>
      <UsageBar label="CPUs" used={used.cpus} offered={offered.cpus} held={held?.cpus} total={total.cpus} />
      <UsageBar
        label="Memory"
        used={used.mem}
        offered={offered.mem}
        held={held?.mem}
        total={total.mem}
        isMemory
      />
      {total.gpus > 0 && (
        <UsageBar label="GPUs" used={used.gpus} offered={offered.gpus} held={held?.gpus} total={total.gpus} />
      )}
    </article>
  );
}

function PendingWorkloads() {
  const { data } = useView("waiting", { limit: String(PENDING_ROWS_MAX) });
  if (data === null || data.total === 0) return null;
  return (
    <article className="wide alert">
      <h2>Pending workloads</h2>
      <PendingList rows={data.rows} />
      <Link page="why">View the queue</Link>
    </article>
  );
}

interface StateCountsProps {
  readonly page: string;
  readonly counts: Readonly<Record<string, number>>;
  readonly emptyMessage: string;
}

function StateCounts({ page, counts, emptyMessage }: StateCountsProps) {
  const nonZero = Object.entries(counts).filter(([, count]) => count > 0);
  if (nonZero.length === 0) return <p className="muted">{emptyMessage}</p>;
  return (
    <ul className="counts">
      {nonZero.map(([state, count]) => (
        <li key={state}>
          <Link page={page} query={{ state }}>
            <strong>{formatNumber(count)}</strong> <StateLabel name={state} />
            <span className="visually-hidden"> {page}</span>
          </Link>
        </li>
      ))}
    </ul>
  );
}
