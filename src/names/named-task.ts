// The DNS records of a running task. There may be hundreds of thousands of tasks, so each stores little and its records
// are built on demand.
import { instanceLabel, serviceLabel } from "./labels.ts";
import { addressRecords, joined, type Named, type ServiceRecord, type ZoneRecord } from "./records.ts";
import { AGENTS, shelfNamed } from "./shelves.ts";

export interface TaskPort {
  readonly number: number;
  readonly protocols: readonly string[];
  /** A DNS label; empty if the port has no name. */
  readonly name: string;
  /** The port is on the agent's address rather than the task's. */
  readonly isAgents: boolean;
}

/** "unproven": the task has a health check without a result yet. */
export type TaskHealth = "unhealthy" | "unproven" | "well";

export interface TaskFacts {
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
export interface TaskHome {
  /** The framework's DNS name. */
  readonly framework: string;
  agentAddresses(agentId: string): readonly string[];
  /** According to the framework's own checks. */
  healthOf(taskId: string): TaskHealth;
}

export class NamedTask implements Named {
  readonly id: string;
  readonly agentId: string;
  readonly facts: TaskFacts;
  readonly #home: TaskHome;
  readonly #instance: string;

  constructor(id: string, agentId: string, facts: TaskFacts, home: TaskHome) {
    this.id = id;
    this.agentId = agentId;
    this.facts = facts;
    this.#home = home;
    this.#instance = instanceLabel(facts.label, id, agentId);
  }

  get shelves(): readonly string[] {
    const { framework } = this.#home;
    return [shelfNamed(this.facts.label, framework), shelfNamed(this.#instance, framework)];
  }

  /** An unhealthy task resolves only by its instance name. */
  records(): readonly ZoneRecord[] {
    const health = [this.facts.health, this.#home.healthOf(this.id)];
    const isUnhealthy = health.includes("unhealthy");
    const records = this.#recordsBy(isUnhealthy);
    if (isUnhealthy || !health.includes("unproven")) return records;
    const [own, ownAtAgent] = [this.#instance, `${this.#instance}.`];
    const isShared = ({ name }: ZoneRecord) => name !== own && !name.startsWith(ownAtAgent);
    return records.map((record) => (isShared(record) ? { ...record, isUnproven: true } : record));
  }

  #recordsBy(isUnhealthy: boolean): readonly ZoneRecord[] {
    const { framework } = this.#home;
    const { label, addresses } = this.facts;
    const agent = this.#home.agentAddresses(this.agentId);
    const own = addresses ?? agent;
    const labels = isUnhealthy ? [this.#instance] : [label, this.#instance];
    return [
      ...labels.flatMap((each) => addressRecords(joined(each, framework), own)),
      ...labels.flatMap((each) => addressRecords(joined(each, framework, AGENTS), agent)),
      ...(isUnhealthy ? [] : this.#services()),
    ];
  }

  #services(): readonly ServiceRecord[] {
    const { framework } = this.#home;
    const { label, ports, agentPorts } = this.facts;
    const service = serviceLabel(label);
    const atTask = joined(this.#instance, framework);
    const atAgent = joined(this.#instance, framework, AGENTS);
    const held = BOTH.flatMap((protocol) =>
      agentPorts.map((port) => ({ protocol, port, target: atAgent, type: "SRV" as const })),
    );
    const told =
      ports?.flatMap(({ number, protocols, name, isAgents }) =>
        protocols.flatMap((protocol) => {
          const record = { type: "SRV" as const, target: isAgents ? atAgent : atTask, port: number };
          const place = joined(service, `_${protocol}`, framework);
          const named = name === "" ? [] : [{ ...record, name: joined(serviceLabel(name), place) }];
          return [{ ...record, name: place }, ...named];
        }),
      ) ??
      held.map(({ protocol, ...record }) => ({
        ...record,
        name: joined(service, `_${protocol}`, framework),
      }));
    const atAgents = held.map(({ protocol, ...record }) => ({
      ...record,
      name: joined(service, `_${protocol}`, framework, AGENTS),
    }));
    return [...told, ...atAgents];
  }
}

const BOTH = ["tcp", "udp"] as const;
