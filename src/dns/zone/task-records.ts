// The DNS records of a running task. There may be hundreds of thousands of tasks, so each stores little and its records
// are built on demand.

import { AGENT_LABEL, bucketName } from "./buckets.ts";
import { instanceLabel, serviceLabel } from "./labels.ts";
import {
  addressRecords,
  joinLabels,
  type RecordSource,
  type ServiceRecord,
  type ZoneRecord,
} from "./records.ts";

export interface TaskPort {
  readonly number: number;
  readonly protocols: readonly string[];
  /** A DNS label; empty if the port has no name. */
  readonly name: string;
  /** The port is on the agent's address rather than the task's. */
  readonly isHostPort: boolean;
}

/** "pending": the task has a health check without a result yet. */
export type TaskHealth = "unhealthy" | "pending" | "healthy";

export interface DnsTaskInfo {
  /** The task's name as a DNS label. */
  readonly label: string;
  /** The task's own addresses; null if it uses the agent's. */
  readonly addresses: readonly string[] | null;
  /** From the task's DiscoveryInfo; null if it lists none. */
  readonly ports: readonly TaskPort[] | null;
  /** The task's port resources. */
  readonly agentPorts: readonly number[];
  /** According to its Mesos health check. */
  readonly health: TaskHealth;
}

/** Live data that the tasks of one framework share. */
export interface TaskContext {
  /** The framework's DNS name. */
  readonly framework: string;
  agentAddresses(agentId: string): readonly string[];
  /** According to the framework's own checks. */
  healthOf(taskId: string): TaskHealth;
}

export class TaskRecords implements RecordSource {
  readonly id: string;
  readonly agentId: string;
  readonly info: DnsTaskInfo;
  readonly #context: TaskContext;
  readonly #instance: string;

  constructor(id: string, agentId: string, info: DnsTaskInfo, context: TaskContext) {
    this.id = id;
    this.agentId = agentId;
    this.info = info;
    this.#context = context;
    this.#instance = instanceLabel(info.label, id, agentId);
  }

  get buckets(): readonly string[] {
    const { framework } = this.#context;
    return [bucketName(this.info.label, framework), bucketName(this.#instance, framework)];
  }

  /** An unhealthy task resolves only by its instance name. */
  records(): readonly ZoneRecord[] {
    const health = [this.info.health, this.#context.healthOf(this.id)];
    const isUnhealthy = health.includes("unhealthy");
    const records = this.#buildRecords(isUnhealthy);
    if (isUnhealthy || !health.includes("pending")) return records;
    const [own, ownAtAgent] = [this.#instance, `${this.#instance}.`];
    const isShared = ({ name }: ZoneRecord) => name !== own && !name.startsWith(ownAtAgent);
    return records.map((record) => (isShared(record) ? { ...record, isHealthPending: true } : record));
  }

  #buildRecords(isUnhealthy: boolean): readonly ZoneRecord[] {
    const { framework } = this.#context;
    const { label, addresses } = this.info;
    const agent = this.#context.agentAddresses(this.agentId);
    const own = addresses ?? agent;
    const labels = isUnhealthy ? [this.#instance] : [label, this.#instance];
    return [
      ...labels.flatMap((each) => addressRecords(joinLabels(each, framework), own)),
      ...labels.flatMap((each) => addressRecords(joinLabels(each, framework, AGENT_LABEL), agent)),
      ...(isUnhealthy ? [] : this.#srvRecords()),
    ];
  }

  #srvRecords(): readonly ServiceRecord[] {
    const { framework } = this.#context;
    const { label, ports, agentPorts } = this.info;
    const service = serviceLabel(label);
    const atTask = joinLabels(this.#instance, framework);
    const atAgent = joinLabels(this.#instance, framework, AGENT_LABEL);
    const resourcePorts = PROTOCOLS.flatMap((protocol) =>
      agentPorts.map((port) => ({ protocol, port, target: atAgent, type: "SRV" as const })),
    );
    const taskRecords =
      ports?.flatMap(({ number, protocols, name, isHostPort }) =>
        protocols.flatMap((protocol) => {
          const record = { type: "SRV" as const, target: isHostPort ? atAgent : atTask, port: number };
          const serviceName = joinLabels(service, `_${protocol}`, framework);
          const named = name === "" ? [] : [{ ...record, name: joinLabels(serviceLabel(name), serviceName) }];
          return [{ ...record, name: serviceName }, ...named];
        }),
      ) ??
      resourcePorts.map(({ protocol, ...record }) => ({
        ...record,
        name: joinLabels(service, `_${protocol}`, framework),
      }));
    const agentRecords = resourcePorts.map(({ protocol, ...record }) => ({
      ...record,
      name: joinLabels(service, `_${protocol}`, framework, AGENT_LABEL),
    }));
    return [...taskRecords, ...agentRecords];
  }
}

const PROTOCOLS = ["tcp", "udp"] as const;
