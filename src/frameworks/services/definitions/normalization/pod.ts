// Normalizes a pod from a request into its stored form: validates it and fills in all defaults.

import { withPlainLabels } from "../../../../contract/labels.ts";
import { err, type Result } from "../../../../kernel/result.ts";
import { validateLabels } from "../../../shared/definitions/labels.ts";
import { withBoundUser } from "../../../shared/definitions/namespaces.ts";
import { absolutePath } from "../../../shared/definitions/paths.ts";
import type { Rejection } from "../../../shared/definitions/rejection.ts";
import { each, toRejection, type Violations } from "../../../shared/definitions/violations.ts";
import type { RunSpec } from "../../model.ts";
import { withNamespacePodNetwork } from "../namespaces.ts";
import { parseWithSchema } from "../schema/parse.ts";
import { storedPodSchema } from "../schema/pod.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { Endpoint, Pod, PodContainer, PodDefinition, PodSchedulingPolicy } from "../types.ts";
import { hasPersistentVolume, validateNormalizedPod, validatePod } from "../validation/pod.ts";
import type { Roles } from "../validation/roles.ts";
import { defaultStrategiesOf, withDefaultNetworkName } from "./defaults.ts";
import { withWriterLabel } from "./writer-label.ts";

export interface PodContext {
  readonly roles: Roles;
  readonly settings: DefinitionSettings;
  readonly version: string;
  /** The run spec that this pod replaces. */
  readonly stored?: RunSpec | undefined;
}

export function normalizePod(submitted: Pod, context: PodContext): Result<PodDefinition, Rejection> {
  const plain = { ...withPlain(submitted), containers: submitted.containers.map(withPlain) };
  const keepsUser = context.stored !== undefined && !context.stored.definition.user;
  const owned = keepsUser ? plain : withBoundUser(absolutePath(plain.id), plain, context.settings.namespaces);
  const connected = withNamespacePodNetwork(owned, context.settings.namespaces);
  const rejection = toRejection([
    ...validatePod(connected, context.settings),
    ...validatePodLabels(submitted, context.stored),
  ]);
  if (rejection !== undefined) return err(rejection);
  const pod = withPodDefaults(withWriterLabel(connected, context.stored?.definition), context);
  const finalRejection = toRejection(validateNormalizedPod(pod, context.roles));
  return finalRejection === undefined ? parseWithSchema(storedPodSchema, pod) : err(finalRejection);
}

function withPlain<Holder extends Pick<Pod, "labels">>(holder: Holder): Holder {
  return holder.labels === undefined ? holder : { ...holder, labels: withPlainLabels(holder.labels) };
}

function* validatePodLabels({ labels, containers }: Pod, stored: RunSpec | undefined): Violations {
  const old = stored?.kind === "pod" ? stored.definition : undefined;
  yield* validateLabels(labels, "service", old?.labels);
  yield* each("/containers", containers, ({ name, labels }) =>
    validateLabels(labels, "container", old?.containers.find((other) => other.name === name)?.labels),
  );
}

function withPodDefaults(pod: Pod, { roles, settings, version }: PodContext): Pod {
  const networks = (pod.networks ?? []).map((each) => withDefaultNetworkName(each, settings));
  const isOnContainerNetwork = networks.some(({ mode }) => mode === "container");
  return {
    ...pod,
    id: absolutePath(pod.id),
    version,
    containers: isOnContainerNetwork ? pod.containers : pod.containers.map(withHostPorts),
    networks,
    scaling: pod.scaling ?? { kind: "fixed", instances: 1 },
    scheduling: withSchedulingDefaults(pod),
    executorResources: pod.executorResources ?? { cpus: 0.1, mem: 32, disk: 10 },
    role: pod.role ?? roles.default,
  };
}

function withHostPorts(container: PodContainer): PodContainer {
  const endpoints = container.endpoints?.map((each: Endpoint) => ({ ...each, hostPort: each.hostPort ?? 0 }));
  return endpoints === undefined ? container : { ...container, endpoints };
}

function withSchedulingDefaults(pod: Pod): PodSchedulingPolicy {
  const { backoff, killSelection, placement, unreachableStrategy, upgrade } = pod.scheduling ?? {};
  const defaults = defaultStrategiesOf(pod, hasPersistentVolume(pod));
  const maximumOverCapacity = upgrade?.maximumOverCapacity ?? defaults.upgradeStrategy.maximumOverCapacity;
  return {
    backoff: backoff ?? { backoff: 1, backoffFactor: 1.15, maxLaunchDelay: 300 },
    upgrade: upgrade === undefined ? defaults.upgradeStrategy : { ...upgrade, maximumOverCapacity },
    placement: placement ?? {},
    killSelection: killSelection ?? "YOUNGEST_FIRST",
    unreachableStrategy: unreachableStrategy ?? defaults.unreachableStrategy,
  };
}
