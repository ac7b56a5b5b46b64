// `POST /containers/ID/update`: changes a container's limits and restart policy.

import { resizeContainer } from "../../sdk/agent/index.ts";
import { containerEvent } from "../core/events.ts";
import type { Engine } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Call, Reply } from "../http/route.ts";
import type { Container } from "../model.ts";
import { isAttached } from "../networks/model.ts";
import { userRequestOf } from "../state/audit.ts";
import type { HostConfig } from "./api-types.ts";
import type { Warn } from "./request/decode.ts";
import { UPDATE_REQUEST } from "./request/fields.ts";
import {
  parseRestartPolicy,
  type RequestedHostConfig,
  validateLimits,
  validateRunOptions,
} from "./request/host-config.ts";
import { resourceLimits } from "./resources.ts";
import { defaultLimitWarning } from "./time-limits.ts";

export async function updateContainer({ engine, caller, params, json }: Call): Promise<Reply> {
  const Warnings: string[] = [];
  const warn = (warning: string) => void Warnings.push(warning);
  const change = UPDATE_REQUEST.decode(await json(), "", warn) as RequestedHostConfig;
  const container = engine.containers.find(caller.namespace, params.id ?? "");
  const cannot = `Cannot update container ${container.id}`;
  if (container.status === "removing" || container.status === "dead")
    throw new EngineError(409, `${cannot}: container is marked for removal and cannot be "update"`);
  const hostConfig = updatedHostConfig(container.definition.hostConfig, change, warn);
  const definition = { ...container.definition, hostConfig };
  validateRunOptions(definition);
  await resize(engine, container, hostConfig, change, warn);
  const [before, after] = [container, { ...container, definition }].map((each) =>
    defaultLimitWarning(engine, each),
  );
  if (before !== after)
    warn(
      after === undefined
        ? "The namespace's default time limit applies until the container starts again"
        : `From its next start: ${after}`,
    );
  const audit = userRequestOf(caller, "updated container", container.name);
  await engine.containers.update(container.id, { definition }, audit);
  engine.events.emit(containerEvent(container, "update"));
  return { status: 200, body: { Warnings } };
}

/** Fields that are unset in the change keep their values. */
function updatedHostConfig(current: HostConfig, change: RequestedHostConfig, warn: Warn): HostConfig {
  const isPolicyChanged = change.RestartPolicy?.Name !== undefined;
  const RestartPolicy = isPolicyChanged ? parseRestartPolicy(change.RestartPolicy) : current.RestartPolicy;
  if (current.AutoRemove && RestartPolicy.Name !== "no")
    throw invalid("Restart policy cannot be updated because AutoRemove is enabled for the container");
  const next = { ...current, ...change, RestartPolicy };
  validateLimits(next, change.MemorySwap === undefined ? () => undefined : warn);
  return next;
}

/** The hard limits of a running container change at once. Its task keeps its resources. */
async function resize(
  engine: Engine,
  container: Container,
  next: HostConfig,
  change: RequestedHostConfig,
  warn: Warn,
) {
  const run = isAttached(container) ? container.runs.at(-1) : undefined;
  if (run?.containerId === undefined) return;
  for (const field of ["CpuShares", "MemoryReservation"] as const)
    if (change[field] !== undefined) warn(`${field} takes effect when the container starts again`);
  const { NanoCpus, CpuQuota, CpuPeriod, Memory, PidsLimit } = change;
  const cpuQuotaMillis = Math.round((resourceLimits(next).cpus?.value ?? 0) * 1_000);
  const limits = {
    ...((NanoCpus ?? CpuQuota ?? CpuPeriod) === undefined ? {} : { cpuQuotaMillis }),
    ...(Memory === undefined ? {} : { memoryBytes: Memory }),
    ...(PidsLimit === undefined ? {} : { pids: Math.max(0, PidsLimit) }),
  };
  if (Object.keys(limits).length > 0)
    await resizeContainer(engine.agentClient, run.agentAddress, run.containerId, limits);
}
