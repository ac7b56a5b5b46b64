// The pages of Kubernetes clusters and pods.

import type { KubernetesSummary } from "../../../src/frameworks/kubernetes/core/summary.ts";
import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatCount, formatMemory, formatNumber, formatResource } from "../format.ts";
import { SkipNotices } from "../pages/diagnosis.tsx";
import { CPU_COLUMN, MEMORY_COLUMN } from "../pages/lists.tsx";
import {
  AGENT_COLUMN,
  countColumn,
  NAMESPACE_COLUMN,
  ObjectLink,
  STATE_COLUMN,
  TaskLink,
  timeColumn,
} from "./links.tsx";
import { useRow } from "./use-row.ts";

type Cluster = RowOf<"kubernetes-clusters">;

type Pod = RowOf<"kubernetes-pods">;

const clusterLink = (name: string) => <ObjectLink to={{ kind: "kubernetes", id: name, name }} />;

const CLUSTER_COLUMNS: readonly Column<Cluster>[] = [
  { field: "name", title: "Cluster", width: 1.6, render: ({ name }) => clusterLink(name) },
  STATE_COLUMN,
  NAMESPACE_COLUMN,
  countColumn("nodes", "Nodes"),
  { ...countColumn("pods", "Pods"), isOptional: false },
  countColumn("pending", "Pending"),
  CPU_COLUMN,
  MEMORY_COLUMN,
];

const POD_COLUMNS: readonly Column<Pod>[] = [
  {
    field: "name",
    title: "Pod",
    width: 3.4,
    render: ({ task, name, frameworkId }) =>
      task === null ? (
        <Link page={`why/${encodeURIComponent(frameworkId)}`}>{name}</Link>
      ) : (
        <TaskLink task={task} text={name} />
      ),
  },
  STATE_COLUMN,
  { field: "cluster", title: "Cluster", isOptional: true, render: ({ cluster }) => clusterLink(cluster) },
  NAMESPACE_COLUMN,
  AGENT_COLUMN,
  CPU_COLUMN,
  MEMORY_COLUMN,
  timeColumn("launchedAt", "Launched"),
];

const POD_TABLE = {
  path: "kubernetes-pods" as const,
  title: "Pods",
  rowKey: ({ frameworkId, name }: Pod) => `${frameworkId} ${name}`,
  sort: "name",
  states: ["TASK_RUNNING", "pending", "TASK_FAILED"],
  emptyMessage: "No pods.",
};

export function ClustersPage() {
  return (
    <Table
      path="kubernetes-clusters"
      title="Kubernetes clusters"
      columns={CLUSTER_COLUMNS}
      rowKey={({ frameworkId }) => frameworkId}
      sort="name"
      emptyMessage={
        <>
          No clusters. Create one with <code>tepui kubernetes create NAME</code>.
        </>
      }
    />
  );
}

export function PodsPage() {
  return <Table {...POD_TABLE} columns={POD_COLUMNS} />;
}

function summaryItems({ minNodes, addOns, store }: KubernetesSummary): readonly [string, string][] {
  return [
    ["Minimum nodes", formatNumber(minNodes)],
    ["Add-ons", addOns.join(", ") || "none"],
    ["Store", store === null ? "external etcd" : `${store.usedMb} of ${store.quotaMb} MiB used`],
  ];
}

export function ClusterPage({ name }: { readonly name: string }) {
  const { row: cluster, error } = useRow("kubernetes-clusters", { name });
  if (cluster === null) return <Loading error={error} />;
  const { frameworkId, namespace, state, controlPlane, nodes, pods, pending, cpus, mem, summary } = cluster;
  const tasks = (search: string, text: string) => (
    <Link page={`frameworks/${encodeURIComponent(frameworkId)}`} query={{ title: search }}>
      {text}
    </Link>
  );
  return (
    <>
      <section>
        <header className="page-header">
          <h1>{name}</h1>
          <StateLabel name={state} />
        </header>
        <ErrorMessage error={error} />
        <SkipNotices skips={cluster.skips} />
        <div className="cards">
          <article>
            <h2>Kubernetes cluster</h2>
            <PropertyList
              items={[
                ["Namespace", namespace ?? "none"],
                ["Control plane", tasks("control-plane", formatCount(controlPlane, "replica"))],
                ["Nodes", tasks("node", formatCount(nodes, "node"))],
                ...(summary ? summaryItems(summary) : []),
              ]}
            />
          </article>
          <article>
            <h2>Allocation</h2>
            <PropertyList
              items={[
                ["Pods", `${formatNumber(pods)} running, ${formatNumber(pending)} pending`],
                ["Resources", `${formatResource("cpus", cpus)}, ${formatMemory(mem)}`],
              ]}
            />
          </article>
        </div>
      </section>
      <Table
        {...POD_TABLE}
        columns={POD_COLUMNS.filter(({ field }) => field !== "cluster" && field !== "namespace")}
        fixedFilters={{ frameworkId }}
      />
    </>
  );
}
