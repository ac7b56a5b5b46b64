// An emulated agent that joins the cluster network, gives its containers addresses, and reports their health and usage.
import { randomUUID } from "node:crypto";
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import type { NamespaceAgentUsage, RegisterAgent } from "../../src/contract/agent-protocol.ts";
import type { FrameworkInfo, TaskInfo, TaskStatus } from "../../src/contract/types.ts";
import { mapMetrics, type UsageQueryFrame, type Workload } from "../../src/contract/usage/frames.ts";
import { domainInfo } from "../../src/host/config/domain.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { workloadInId } from "../../src/migrations/kernel/undeclared-tasks.ts";
import { isTerminal } from "../../src/state/statuses.ts";
import { EmulatedAgent, type StatusFields } from "../fleet/agents.ts";
import { now } from "../fleet/progress.ts";
import type { CountingDialer } from "./counting-dialer.ts";
import type { TableFollower } from "./table-follower.ts";
import { AGENT_RESOURCES, CLUSTER, ZONES } from "./workload.ts";

/** From TASK_RUNNING to the first successful health check. */
const HEALTHY_AFTER_MS = 1_000;
/** The real agent finds new workloads when it samples their usage. */
const USAGE_SAMPLE_MS = 10_000;

interface Container {
  readonly id: string;
  readonly address: string;
  readonly workload: Workload;
  isHealthy: boolean;
}

export class ScaleAgent extends EmulatedAgent {
  readonly zone: number;
  readonly dialer: CountingDialer;
  readonly table: TableFollower;
  /** By task id. */
  readonly containers = new Map<string, Container>();
  /** `healthy` and `batch` count current tasks, and the others count events. */
  readonly counts = { registrations: 0, joined: 0, healthy: 0, started: 0, batch: 0, launchesAndEnds: 0 };
  registeredAt = 0;
  readonly #onRunning: (path: string) => void;
  #freeAddresses: string[] = [];
  #joins = false;
  #indexTimer: NodeJS.Timeout | undefined;

  /** @param onRunning called when a framework has acknowledged that a task of this workload runs */
  constructor(
    number: number,
    masters: readonly string[],
    dialer: CountingDialer,
    table: TableFollower,
    onRunning: (path: string) => void,
  ) {
    super(number, masters, { launched: 0, running: 0 }, { network: dialer });
    this.zone = number % ZONES;
    this.dialer = dialer;
    this.table = table;
    this.#onRunning = onRunning;
  }

  joinNetwork(): void {
    this.#joins = true;
    this.link.send({
      kind: "network-status",
      status: assertDefined(this.registration().clusterNetwork, "a status"),
    });
  }

  finishBatchTask(): void {
    for (const [taskId, { workload }] of this.containers)
      if (workload.kind === "job") this.report(taskId, { state: "TASK_FINISHED" });
  }

  protected override registration(): RegisterAgent {
    const frame = super.registration();
    const scalars = Object.entries(AGENT_RESOURCES).map(([name, value]) => ({
      name,
      type: "SCALAR" as const,
      scalar: { value },
    }));
    const resources = [...scalars, ...(frame.info.resources ?? []).filter(({ name }) => name === "ports")];
    return {
      ...frame,
      info: { ...frame.info, resources, domain: domainInfo({ region: CLUSTER, zone: `zone-${this.zone}` }) },
      networkDigest: this.table.digest,
      ...(this.#joins && { clusterNetwork: { problem: null, address: frame.ip ?? null, localNetworks: [] } }),
    };
  }

  protected override onFrame(frame: MasterFrame): void {
    if (frame.kind === "registered") {
      this.table.onConnected();
      this.counts.registrations++;
      this.registeredAt = now();
    } else if (frame.kind === "network-config") {
      this.#takeSubnet(frame.config?.subnet ?? null);
      if (frame.takesWatches === true) this.table.startWatching((watch) => this.link.send(watch));
    } else if (frame.kind === "network-table")
      this.table.receive(frame, (response) => this.link.send(response));
    else if (frame.kind === "usage-query") this.#sendUsage(frame);
    super.onFrame(frame);
  }

  #takeSubnet(subnet: string | null): void {
    if (subnet === null || this.counts.joined > 0) return;
    this.counts.joined++;
    this.#freeAddresses = Array.from({ length: 253 }, (_, at) => subnet.replace("0/24", `${at + 2}`));
  }

  protected override launch(task: TaskInfo, framework: FrameworkInfo): void {
    const workload = workloadOf(task, framework);
    const address = assertDefined(this.#freeAddresses.shift(), "a free address");
    this.containers.set(task.task_id.value, { id: randomUUID(), address, workload, isHealthy: false });
    if (workload.kind === "job") this.counts.batch++;
    this.counts.launchesAndEnds++;
    this.#indexTimer ??= setTimeout(() => this.sendUsageIndex(), USAGE_SAMPLE_MS);
    super.launch(task, framework);
    const healthy = {
      state: "TASK_RUNNING",
      healthy: true,
      reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED",
    } as const;
    if (task.health_check !== undefined)
      setTimeout(() => this.report(task.task_id.value, healthy), HEALTHY_AFTER_MS);
  }

  protected override report(taskId: string, fields: StatusFields): void {
    const container = this.containers.get(taskId);
    if (container === undefined) return;
    const network_infos = [
      { name: "cluster", ip_addresses: [{ protocol: "IPv4" as const, ip_address: container.address }] },
    ];
    super.report(taskId, {
      ...fields,
      container_status: { container_id: { value: container.id }, network_infos },
    });
  }

  protected override onAcknowledged({ task_id, state, healthy }: TaskStatus): void {
    const container = assertDefined(this.containers.get(task_id.value), "the task's container");
    if (healthy === true) {
      container.isHealthy = true;
      this.counts.healthy++;
      this.counts.started++;
    } else if (state === "TASK_RUNNING") this.#onRunning(container.workload.name);
    if (!isTerminal(state)) return;
    this.counts.launchesAndEnds++;
    if (container.isHealthy) this.counts.healthy--;
    if (container.workload.kind === "job") this.counts.batch--;
    this.containers.delete(task_id.value);
    this.#freeAddresses.push(container.address);
  }

  #workloads(): readonly Workload[] {
    return [
      ...new Map(Array.from(this.containers.values(), ({ workload }) => [workload.name, workload])).values(),
    ];
  }

  #namespaces(): readonly string[] {
    return [...new Set(this.#workloads().map(({ role }) => role))];
  }

  protected override sendUsageIndex(): void {
    this.#indexTimer = undefined;
    this.link.send({
      kind: "usage-index",
      namespaces: this.#namespaces(),
      paths: this.#workloads().map(({ name }) => name),
    });
  }

  protected override namespaceUsage(): readonly NamespaceAgentUsage[] {
    return this.#namespaces().map((namespace) => ({
      namespace,
      disk: 10,
      logs: 1,
      burst: 0,
      processes: 5,
      pids: 5,
    }));
  }

  #sendUsage({ id, window }: UsageQueryFrame): void {
    const series = mapMetrics(() => Array.from({ length: window.points }, Math.random));
    const workloads = this.#workloads().map((workload) => ({ ...workload, ...mapMetrics(Math.random) }));
    this.link.send({ kind: "usage-result", id, series, workloads });
  }
}

function workloadOf({ task_id, resources }: TaskInfo, framework: FrameworkInfo): Workload {
  const { kind, path } = assertDefined(workloadInId(framework, task_id.value), "a service or a job");
  return {
    kind,
    name: path,
    role: resources?.[0]?.allocation_info?.role ?? "*",
    frameworkId: framework.id?.value ?? "",
    frameworkUser: framework.user,
    principal: framework.principal ?? null,
    createdBy: null,
  };
}
