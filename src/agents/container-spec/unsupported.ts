// The task and executor features that this agent does not support. A task that requests one gets TASK_ERROR rather than
// running without it. docs/reference/mesos-compatibility.md lists the same features.

import { imageOf, parseContainerOptions } from "../../contract/container-options/container-options.ts";
import { parseNetworkSpec } from "../../contract/container-options/network-spec.ts";
import type { SandboxPaths } from "../../contract/container-options/volumes.ts";
import { parseExecutorLabels } from "../../contract/executor-labels.ts";
import { isLocalDriver } from "../../contract/named-volumes.ts";
import type { CommandInfo, ContainerInfo, ExecutorInfo, Resource, TaskInfo } from "../../contract/types.ts";
import { countGpus, FRACTIONAL_GPUS, validateGpus } from "../gpus/assignment.ts";
import type { RuntimeName } from "../runtime.ts";
import { validateCommandInfo } from "./command.ts";
import { layerRequestOf } from "./layer.ts";

type FeatureRule<Subject> = readonly [what: string, asks: (subject: Subject) => boolean];

const containerRules: readonly FeatureRule<ContainerInfo>[] = [
  ["Appc images", (container) => container.mesos?.image?.type === "APPC"],
  ['DockerInfo.volume_driver other than "local"', ({ docker }) => !isLocalDriver(docker?.volume_driver)],
];

/**
 * For nested containers. Sharing a PID namespace would require a parent process that lives as long as the container.
 */
const nestedRules: readonly FeatureRule<Pick<ContainerInfo, "linux_info">>[] = [
  ["sharing the parent's PID namespace", ({ linux_info }) => linux_info?.share_pid_namespace === true],
];

const resourceRules: readonly FeatureRule<Resource>[] = [
  [
    "disk volumes that are not persistent",
    ({ disk }) => disk?.volume !== undefined && disk.persistence === undefined,
  ],
];

const executorRules: readonly FeatureRule<ExecutorInfo>[] = [
  ["ExecutorInfo.type DEFAULT (task groups)", (executor) => executor.type === "DEFAULT"],
  ["an executor without command", (executor) => executor.command === undefined],
];

/**
 * Returns the descriptions of the unsupported features that the task requests.
 * @param parentSandbox the sandbox of the task's pod
 */
export function unsupportedFeatures(
  task: Pick<TaskInfo, "command" | "container" | "executor" | "resources">,
  runtime: RuntimeName,
  parentSandbox?: Omit<SandboxPaths, "own">,
  mayShareNetwork = false,
): readonly string[] {
  const resources = (task.resources ?? []).flatMap((resource) => requestedFeatures(resourceRules, resource));
  // Checks and the container of a custom executor's task are for that executor to interpret.
  const gpus = validateGpus(task, imageOf(task.executor?.container ?? task.container) !== undefined);
  const common = [...resources, ...(gpus === null ? [] : [gpus])];
  if (task.executor !== undefined) return [...common, ...unsupportedExecutor(task.executor, task, runtime)];
  return [
    ...common,
    ...unsupportedContainer(
      task.command ?? {},
      task.container,
      task.resources ?? [],
      runtime,
      parentSandbox,
      mayShareNetwork,
    ),
  ];
}

/** The same check for an executor of type DEFAULT, which runs no command. */
export function unsupportedPodFeatures(executor: ExecutorInfo): readonly string[] {
  const { resources = [], container } = executor;
  const suffix = "of the executor of a task group";
  return [
    ...resources.flatMap((resource) => requestedFeatures(resourceRules, resource)),
    ...(container === undefined ? [] : requestedFeatures(containerRules, container)),
    ...parseNetworkSpec(container, resources).unsupported,
    ...parseContainerOptions({}, container, true, NO_PARENT).unsupported,
    ...(imageOf(container) === undefined ? [] : [`an image ${suffix}`]),
    ...parseExecutorLabels(executor).used.map((label) => `the label ${label} ${suffix}`),
    ...(container?.tty_info === undefined ? [] : [`tty_info ${suffix}`]),
    ...(Number.isInteger(countGpus(resources)) ? [] : [FRACTIONAL_GPUS]),
  ];
}

function unsupportedExecutor(
  executor: ExecutorInfo,
  task: Pick<TaskInfo, "resources">,
  runtime: RuntimeName,
): readonly string[] {
  const { used, invalid } = parseExecutorLabels(executor);
  const hasImage = imageOf(executor.container) !== undefined;
  return [
    ...requestedFeatures(executorRules, executor),
    ...(layerRequestOf(executor.container) === undefined ? [] : ["a writable layer for a custom executor"]),
    ...(hasImage ? used.map((label) => `the label ${label} of an executor with an image`) : invalid),
    ...(executor.resources ?? []).flatMap((resource) => requestedFeatures(resourceRules, resource)),
    ...(executor.command === undefined
      ? []
      : unsupportedContainer(
          executor.command,
          executor.container,
          [...(executor.resources ?? []), ...(task.resources ?? [])],
          runtime,
        )),
  ];
}

function unsupportedContainer(
  command: CommandInfo,
  container: ContainerInfo | undefined,
  resources: readonly Resource[],
  runtime: RuntimeName,
  parentSandbox?: Omit<SandboxPaths, "own">,
  mayShareNetwork = false,
): readonly string[] {
  const hasImage = imageOf(container) !== undefined;
  const commandError = validateCommandInfo(command, hasImage);
  return [
    ...(container === undefined ? [] : requestedFeatures(containerRules, container)),
    ...parseNetworkSpec(container, resources, mayShareNetwork).unsupported,
    ...(commandError === null ? [] : [commandError]),
    ...parseContainerOptions(command, container, hasImage, { ...NO_PARENT, ...parentSandbox }).unsupported,
    ...(hasImage && runtime === "process" ? ["an image (this agent runs plain processes)"] : []),
    ...(hasImage && parentSandbox !== undefined ? requestedFeatures(nestedRules, container ?? {}) : []),
  ];
}

/** The sandbox's real path is irrelevant for validation. */
const NO_PARENT = { own: "/" };

/** Whether the image must be pulled even if it is cached. */
export function forcesPull(container: ContainerInfo | undefined): boolean {
  return container?.mesos?.image?.cached === false || container?.docker?.force_pull_image === true;
}

function requestedFeatures<Subject>(
  rules: readonly FeatureRule<Subject>[],
  subject: Subject,
): readonly string[] {
  return rules.filter(([, isRequested]) => isRequested(subject)).map(([feature]) => feature);
}
