// Converts a service's resources, placement and update settings to the fields of its app.
import type { UpgradeStrategy } from "../../../services/public.ts";
import { CONTAINER_CPUS_DEFAULT, CONTAINER_MEMORY_MB_DEFAULT } from "../../containers/limits.ts";
import type { Warn } from "../../containers/request/decode.ts";
import type { AgentSummary } from "../../engine.ts";
import { invalid } from "../../http/errors.ts";
import type { TaskTemplate, UpdateConfig } from "./types.ts";

const BYTES_PER_MB = 2 ** 20;

/** As in Swarm, a limit reserves nothing. */
export function resourcesOf({ Resources: { Limits = {}, Reservations = {} } = {} }: TaskTemplate) {
  const toCpus = (nano?: number) => nano && Math.max(1, Math.round(nano / 1e6)) / 1_000;
  const toMb = (bytes?: number) => bytes && Math.ceil(bytes / BYTES_PER_MB);
  const cpus = toCpus(Limits.NanoCPUs);
  const mem = toMb(Limits.MemoryBytes);
  return {
    cpus: toCpus(Reservations.NanoCPUs) ?? Math.min(CONTAINER_CPUS_DEFAULT, cpus ?? Infinity),
    mem: toMb(Reservations.MemoryBytes) ?? Math.min(CONTAINER_MEMORY_MB_DEFAULT, mem ?? Infinity),
    resourceLimits: { cpus, mem: mem ?? "unlimited" },
  };
}

export function constraintsOf(
  { Placement: { Constraints = [], MaxReplicas } = {} }: TaskTemplate,
  agents: readonly AgentSummary[],
  warn: Warn,
): readonly (readonly string[])[] {
  return [
    ...[...new Set(Constraints)].flatMap((constraint) => parseConstraint(constraint, agents, warn)),
    ...(MaxReplicas === undefined ? [] : [["@hostname", "MAX_PER", String(MaxReplicas)]]),
  ];
}

function parseConstraint(constraint: string, agents: readonly AgentSummary[], warn: Warn) {
  const [, key = "", operator, value = ""] = /^([\w./-]+)\s*(==|!=)\s*(\S.*)$/.exec(constraint.trim()) ?? [];
  const subject = `TaskTemplate.Placement.Constraints: ${JSON.stringify(constraint)}`;
  const match = (field: string, text: string) => [
    [field, operator === "==" ? "LIKE" : "UNLIKE", text.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&")],
  ];
  const attribute = /^(?:node|engine)\.labels\.(.+)$/i.exec(key)?.[1];
  if (attribute !== undefined) return match(attribute, value);
  const requires = (wanted: string) => (value.toLowerCase() === wanted) === (operator === "==");
  switch (key.toLowerCase()) {
    case "node.hostname":
      return match("@hostname", value);
    case "node.id": {
      const agent = agents.find(({ id }) => id === value);
      if (agent === undefined) throw invalid(`${subject} names no node`);
      return match("@hostname", agent.hostname);
    }
    case "node.role":
      if (!requires("worker")) warn(`${subject} is ignored: every node is a worker`);
      return [];
    case "node.platform.os":
      if (!requires("linux")) throw invalid(`${subject} cannot be met: every node runs Linux`);
      return [];
    default:
      throw invalid(
        `${subject} is not supported: compare node.hostname, node.id or node.labels.NAME with == or !=`,
      );
  }
}

export function upgradeStrategyOf(config: UpdateConfig | undefined, replicas: number): UpgradeStrategy {
  const count = Math.max(1, replicas);
  const batch = Math.min(count, config === undefined ? 1 : config.Parallelism || count);
  return config?.Order === "start-first"
    ? { minimumHealthCapacity: 1, maximumOverCapacity: batch / count }
    : { minimumHealthCapacity: (count - batch) / count, maximumOverCapacity: 0 };
}
