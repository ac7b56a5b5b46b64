// Builds the executor and the task group of a pod from the resources allocated to it.

import { namedVolume } from "../../../../contract/named-volumes.ts";
import type { ContainerInfo, ExecutorInfo, Resource, TaskInfo, Volume } from "../../../../contract/types.ts";
import { scopedVolumes } from "../../../shared/definitions/named-volumes.ts";
import { identityOfService, withNetworkIdentity } from "../../../shared/placement/networks.ts";
import { configVolumesOf } from "../../../shared/tasks/config-files.ts";
import { imageOf, linuxInfoOf, networkInfosOf } from "../../../shared/tasks/container.ts";
import { killPolicyOf } from "../../../shared/tasks/kill-policy.ts";
import { labelsOf } from "../../../shared/tasks/labels.ts";
import type { SecretOf } from "../../../shared/tasks/secrets.ts";
import { configsOfContainer } from "../../definitions/pod-configs.ts";
import type { PodContainer, PodDefinition, PodVolume, VolumeMount } from "../../definitions/types.ts";
import { portsOfContainer, portsOfPod, type SpecPort } from "../spec-ports.ts";
import { limitsOf } from "./app-task.ts";
import { checkOfContainer, healthCheckOfContainer } from "./checks.ts";
import { commandOfContainer } from "./command.ts";
import { discoveryOf } from "./discovery.ts";
import { environmentOfContainer } from "./environment.ts";
import { applyImagePolicy } from "./image-policy.ts";
import { taskLabelsOf } from "./labels.ts";
import { type Grant, type Launch, launchGroup } from "./launch.ts";
import { taskIdOf } from "./task-id.ts";

/** Directory of ephemeral volumes, relative to the pod's sandbox. */
const VOLUMES_DIR = "volumes";

export function launchPod(pod: PodDefinition, grant: Grant): Launch {
  const { request, resources, hostPorts } = grant;
  const executorId = `instance-${request.instance.id}`;
  const [executorResources = [], ...containerResources] = resources;
  let from = 0;
  const placed = pod.containers.map((container, at) => {
    const ports = portsOfContainer(container, pod.networks);
    const containerPorts = hostPorts.slice(from, from + ports.length);
    from += ports.length;
    return {
      name: container.name,
      id: taskIdOf(request.instance, container.name),
      hostPorts: containerPorts,
      task: taskOf(
        pod,
        container,
        { ports, hostPorts: containerPorts },
        executorId,
        containerResources[at] ?? [],
        grant,
      ),
    };
  });
  const tasks = placed.map(({ task }) => applyImagePolicy(request.spec, task));
  return {
    operation: launchGroup(executorOf(pod, executorId, executorResources, grant), tasks),
    tasks: Object.fromEntries(
      placed.map(({ name, id, hostPorts: containerPorts }) => [name, { id, hostPorts: containerPorts }]),
    ),
  };
}

/** Ports, persistent volumes and networks belong to the executor, and all containers share them. */
function executorOf(
  pod: PodDefinition,
  executorId: string,
  resources: readonly Resource[],
  { ports, volumes, hostPorts, offer, place }: Grant,
): ExecutorInfo {
  const networks = networkInfosOf(pod.networks ?? [], { ports: portsOfPod(pod), hostPorts });
  const linux = linuxInfoOf(pod.linuxInfo);
  const fields = { ...networks, ...linux };
  const info = Object.keys(fields).length === 0 ? undefined : ({ type: "MESOS", ...fields } as const);
  const container = withNetworkIdentity(info, identityOfService(pod.id, pod.labels), place);
  return {
    type: "DEFAULT",
    executor_id: { value: executorId },
    framework_id: offer.framework_id,
    resources: [...resources, ...ports, ...volumes],
    ...(container === undefined ? {} : { container }),
    ...labelsOf(pod.labels),
  };
}

function taskOf(
  pod: PodDefinition,
  container: PodContainer,
  containerPorts: { readonly ports: readonly SpecPort[]; readonly hostPorts: readonly number[] },
  executorId: string,
  resources: readonly Resource[],
  { offer, request, hostPorts, secretOf }: Grant,
): TaskInfo {
  const taskId = taskIdOf(request.instance, container.name);
  const { healthCheck, check, lifecycle } = container;
  const context = {
    taskId,
    host: offer.hostname,
    ports: portsOfPod(pod),
    hostPorts,
    random: request.random,
    secretOf,
  };
  return {
    name: container.name,
    task_id: { value: taskId },
    agent_id: offer.agent_id,
    resources,
    command: commandOfContainer(pod, container, environmentOfContainer(pod, container, executorId, context)),
    container: containerOf(pod, container, secretOf),
    discovery: discoveryOf(pod.id, pod.networks, containerPorts.ports, containerPorts.hostPorts),
    ...taskLabelsOf(request, container.labels),
    ...killPolicyOf(lifecycle?.killGracePeriodSeconds),
    ...limitsOf(container.resourceLimits),
    ...(healthCheck === undefined
      ? {}
      : { health_check: healthCheckOfContainer(healthCheck, containerPorts) }),
    ...(check === undefined ? {} : { check: checkOfContainer(check, containerPorts) }),
  };
}

/** Each container has its own cgroups unless `legacySharedCgroups` is set. */
function containerOf(pod: PodDefinition, container: PodContainer, secretOf: SecretOf): ContainerInfo {
  const { image, volumeMounts = [], linuxInfo, tty } = container;
  const volumes = [
    ...volumeMounts.map((mount) => volumeOf(mount, pod.volumes ?? [], secretOf)),
    ...scopedVolumes(pod.id, container).map(namedVolume),
    ...configVolumesOf(configsOfContainer(pod, container)),
  ];
  const { linux_info } = linuxInfoOf(linuxInfo);
  return {
    type: "MESOS",
    ...(image === undefined
      ? {}
      : { mesos: { image: imageOf(image.id, image.pullConfig, image.forcePull, secretOf) } }),
    ...(volumes.length === 0 ? {} : { volumes }),
    linux_info: { ...linux_info, share_cgroups: pod.legacySharedCgroups ?? false },
    ...(tty === true ? { tty_info: {} } : {}),
  };
}

function volumeOf(mount: VolumeMount, volumes: readonly PodVolume[], secretOf: SecretOf): Volume {
  const { name, mountPath: container_path, readOnly } = mount;
  const mode = readOnly === true ? "RO" : "RW";
  const volume = volumes.find((each) => each.name === name);
  if (volume !== undefined && "host" in volume) return { container_path, mode, host_path: volume.host };
  if (volume !== undefined && "secret" in volume) {
    return { container_path, mode: "RO", source: { type: "SECRET", secret: secretOf(volume.secret) } };
  }
  const path = volume !== undefined && "persistent" in volume ? name : `${VOLUMES_DIR}/${name}`;
  return { container_path, mode, source: { type: "SANDBOX_PATH", sandbox_path: { type: "PARENT", path } } };
}
