// The list of agents.

import { useState } from "react";
import type { AgentRow } from "../../../src/history/views/agents.ts";
import { formatAddress } from "../../../src/kernel/address.ts";
import { GATE_TEXTS } from "../../../src/kernel/agents/oversubscription.ts";
import { useIsMember } from "../api/identity.ts";
import { Link } from "../components/link.tsx";
import { heldText, Meter } from "../components/meter.tsx";
import { StateLabel } from "../components/status.tsx";
import { type Column, Table } from "../components/table.tsx";
import { formatMemory, formatNumber } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { type Usage, useUsage } from "../usage/use-usage.ts";
import { Pools } from "./pools.tsx";

export function agentAddress({ ip, host, port }: AgentRow): string {
  return formatAddress({ host: ip ?? host, port });
}

export function AgentsPage() {
  const [rows, setRows] = useState<readonly AgentRow[]>([]);
  // One query for the displayed agents, however large the cluster is.
  const agents = rows
    .map(({ id }) => id)
    .sort()
    .join();
  const { usage } = useUsage({ agents }, "1m", agents !== "");
  return (
    <>
      <Pools />
      <Table
        path="agents"
        title="Agents"
        columns={agentColumns(usage?.byAgent)}
        rowKey={({ id }) => id}
        sort="host"
        states={["unreachable", "disconnected"]}
        emptyMessage="No agents are registered."
        onRows={setRows}
      />
    </>
  );
}

const IDENTITY_COLUMNS: readonly Column<AgentRow>[] = [
  {
    field: "host",
    title: "Agent",
    width: 1.5,
    render: (agent) => (
      <>
        <Link page={`agents/${encodeURIComponent(agent.id)}`}>
          {agent.name ?? `${agent.host}:${agent.port}`}
        </Link>
        <span className="cell-note">{agent.ip}</span>
      </>
    ),
  },
  {
    field: "state",
    title: "State",
    width: 1.1,
    render: ({ state, keptOut }) => <StateLabel name={state === "connected" ? (keptOut ?? state) : state} />,
  },
  { field: "version", title: "Version", width: 0.8, isOptional: true, render: ({ version }) => version },
  {
    field: "tasks",
    title: "Tasks",
    isNumber: true,
    width: 0.6,
    isOptional: true,
    render: ({ tasks }) => formatNumber(tasks),
  },
];

function agentColumns(samples: Usage["byAgent"] = {}): readonly Column<AgentRow>[] {
  return [
    ...IDENTITY_COLUMNS,
    {
      field: "cpusUsed",
      title: "Allocated CPUs",
      width: 1.5,
      render: ({ id, cpus, cpusUsed, held, revocable }) => (
        <>
          <Gauge
            label="CPUs"
            allocated={cpusUsed}
            held={held?.cpus}
            total={cpus}
            used={samples[id]?.cpusUsed}
            format={formatNumber}
          />
          {revocable && (
            <span className="cell-note">{`${formatNumber(revocable.cpusUsed)} of ${formatNumber(revocable.cpus)} revocable, ${GATE_TEXTS[revocable.gate]}`}</span>
          )}
        </>
      ),
    },
    {
      field: "memUsed",
      title: "Allocated memory",
      width: 1.8,
      isOptional: true,
      render: ({ id, mem, memUsed, held }) => (
        <Gauge
          label="Memory"
          allocated={memUsed}
          held={held?.mem}
          total={mem}
          used={samples[id]?.memUsed}
          format={formatMemory}
        />
      ),
    },
    {
      field: "gpusUsed",
      title: "Allocated GPUs",
      width: 1.4,
      isOptional: true,
      hasValue: ({ gpus }) => gpus > 0,
      render: ({ gpus, gpusUsed, held, gpuType }) =>
        gpus > 0 && (
          <>
            <Gauge label="GPUs" allocated={gpusUsed} held={held?.gpus} total={gpus} format={formatNumber} />
            <span className="cell-note">{gpuType}</span>
          </>
        ),
    },
    {
      field: "diskUsed",
      title: "Allocated disk",
      width: 1.8,
      isOptional: true,
      render: ({ disk, diskUsed, held, diskPressure }) => (
        <>
          <Gauge label="Disk" allocated={diskUsed} held={held?.disk} total={disk} format={formatMemory} />
          {diskPressure !== "none" && (
            <span className="cell-note error">{diskPressure === "full" ? "disk full" : "low on space"}</span>
          )}
        </>
      ),
    },
  ];
}

interface GaugeProps {
  readonly label: string;
  readonly allocated: number;
  readonly held: number | undefined;
  readonly total: number;
  /** What the agent has measured. */
  readonly used?: number | undefined;
  readonly format: (value: number) => string;
}

function Gauge({ label, allocated, held = 0, total, used, format }: GaugeProps) {
  const text = `${format(allocated)} of ${format(total)}`;
  // The allocation is the whole agent's, but the samples cover only the tasks in view.
  const [{ namespace }, isMember] = [useUiLocation(), useIsMember()];
  const user = namespace || (isMember ? "you" : "");
  const note = user === "" ? "used" : `used by ${user}`;
  return (
    <span className="gauge compact">
      <Meter
        label={`${label}: ${text} allocated${heldText(held, format)}`}
        parts={[allocated]}
        held={held}
        total={total}
      />
      <span>
        {text}
        {held > 0 && <span className="cell-note">{format(held)} held</span>}
        {used !== undefined && <span className="cell-note">{`${format(used)} ${note}`}</span>}
      </span>
    </span>
  );
}
