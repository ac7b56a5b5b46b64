// Normalizes a pod from a request into its stored form: validates it and fills in all defaults.
import { err, type Result } from "../../../kernel/result.ts";
import { refusalOf } from "./common-rules.ts";
import { carefulUpgrade, named, replacedAtOnce, swiftUpgrade } from "./defaults.ts";
import { absolutePath } from "./paths.ts";
import { finishedPodFaults, hasPersistentVolume, podFaults } from "./pod-rules.ts";
import { keptPod } from "./pod-shape.ts";
import { readWhole } from "./read-whole.ts";
import type { Refusal } from "./refusal.ts";
import type { Roles } from "./roles.ts";
import type { DefinitionSettings } from "./settings.ts";
import type { Endpoint, Pod, PodContainer, PodDefinition, PodSchedulingPolicy } from "./types.ts";

export interface PodContext {
  readonly roles: Roles;
  readonly settings: DefinitionSettings;
  readonly version: string;
}

export function completePod(brought: Pod, context: PodContext): Result<PodDefinition, Refusal> {
  const isWrong = refusalOf(podFaults(brought, context.settings));
  if (isWrong !== undefined) return err(isWrong);
  const pod = finishedPod(brought, context);
  const isUnfit = refusalOf(finishedPodFaults(pod, context.roles));
  return isUnfit === undefined ? readWhole(keptPod, pod) : err(isUnfit);
}

function finishedPod(pod: Pod, { roles, settings, version }: PodContext): Pod {
  const networks = (pod.networks ?? []).map((each) => named(each, settings));
  const isOwn = networks.some(({ mode }) => mode === "container");
  return {
    ...pod,
    id: absolutePath(pod.id),
    version,
    containers: isOwn ? pod.containers : pod.containers.map(withHostPorts),
    networks,
    scaling: pod.scaling ?? { kind: "fixed", instances: 1 },
    scheduling: finishedScheduling(pod),
    executorResources: pod.executorResources ?? { cpus: 0.1, mem: 32, disk: 10 },
    role: pod.role ?? roles.default,
  };
}

function withHostPorts(container: PodContainer): PodContainer {
  const endpoints = container.endpoints?.map((each: Endpoint) => ({ ...each, hostPort: each.hostPort ?? 0 }));
  return endpoints === undefined ? container : { ...container, endpoints };
}

function finishedScheduling(pod: Pod): PodSchedulingPolicy {
  const { backoff, killSelection, placement, unreachableStrategy, upgrade } = pod.scheduling ?? {};
  const isResident = hasPersistentVolume(pod);
  return {
    backoff: backoff ?? { backoff: 1, backoffFactor: 1.15, maxLaunchDelay: 300 },
    upgrade: upgrade ?? (isResident ? carefulUpgrade : swiftUpgrade),
    placement: placement ?? {},
    killSelection: killSelection ?? "YOUNGEST_FIRST",
    unreachableStrategy: unreachableStrategy ?? (isResident ? "disabled" : replacedAtOnce),
  };
}
