// The task and executor features that this agent does not support. A task that requests one gets TASK_ERROR rather than
// running without it. docs/reference/mesos-compatibility.md lists the same features.
import type { CommandInfo, ContainerInfo, ExecutorInfo, Resource, TaskInfo } from "../contract/types.ts";
import { faultOfGpus, GPUS_IN_PARTS, gpusOf } from "./gpus.ts";
import { networkAsked } from "./networks/wishes.ts";
import type { RuntimeName } from "./runtime.ts";
import { faultOfForm } from "./wishes/command.ts";
import type { Sandboxes } from "./wishes/volumes.ts";
import { wishesOf } from "./wishes/wishes.ts";

type Row<Subject> = readonly [what: string, asks: (subject: Subject) => boolean];

const containerRows: readonly Row<ContainerInfo>[] = [
  ["Appc images", (container) => container.mesos?.image?.type === "APPC"],
  ["DockerInfo.volume_driver", ({ docker }) => docker?.volume_driver !== undefined],
];

/**
 * For nested containers. Sharing a PID namespace would require a parent process that lives as long as the container.
 */
const innerRows: readonly Row<Pick<ContainerInfo, "linux_info">>[] = [
  ["sharing the parent's PID namespace", ({ linux_info }) => linux_info?.share_pid_namespace === true],
];

const resourceRows: readonly Row<Resource>[] = [
  [
    "disk volumes that are not persistent",
    ({ disk }) => disk?.volume !== undefined && disk.persistence === undefined,
  ],
];

const executorRows: readonly Row<ExecutorInfo>[] = [
  ["ExecutorInfo.type DEFAULT (task groups)", (executor) => executor.type === "DEFAULT"],
  ["an executor without command", (executor) => executor.command === undefined],
];

/**
 * Returns the descriptions of the unsupported features that the task requests.
 * @param parentSandbox the sandbox of the task's pod
 */
export function unsupportedBy(
  task: Pick<TaskInfo, "command" | "container" | "executor" | "resources">,
  runtime: RuntimeName,
  around?: Omit<Sandboxes, "own">,
): readonly string[] {
  const resources = (task.resources ?? []).flatMap((resource) => asked(resourceRows, resource));
  // Checks and the container of a custom executor's task are for that executor to interpret.
  const gpus = faultOfGpus(task, imageOf(task.executor?.container ?? task.container) !== undefined);
  const common = [...resources, ...(gpus === null ? [] : [gpus])];
  if (task.executor !== undefined) return [...common, ...unsupportedExecutor(task.executor, task, runtime)];
  return [
    ...common,
    ...unsupportedContainer(task.command ?? {}, task.container, task.resources ?? [], runtime, around),
  ];
}

/** The same check for an executor of type DEFAULT, which runs no command. */
export function unsupportedPod({ resources = [], container }: ExecutorInfo): readonly string[] {
  const whose = "of the executor of a task group";
  return [
    ...resources.flatMap((resource) => asked(resourceRows, resource)),
    ...(container === undefined ? [] : asked(containerRows, container)),
    ...networkAsked(container, resources).faults,
    ...wishesOf({}, container, true, NO_PARENT).faults,
    ...(imageOf(container) === undefined ? [] : [`an image ${whose}`]),
    ...(container?.tty_info === undefined ? [] : [`tty_info ${whose}`]),
    ...(Number.isInteger(gpusOf(resources)) ? [] : [GPUS_IN_PARTS]),
  ];
}

function unsupportedExecutor(
  executor: ExecutorInfo,
  task: Pick<TaskInfo, "resources">,
  runtime: RuntimeName,
): readonly string[] {
  return [
    ...asked(executorRows, executor),
    ...(executor.resources ?? []).flatMap((resource) => asked(resourceRows, resource)),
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
  around?: Omit<Sandboxes, "own">,
): readonly string[] {
  const hasImage = imageOf(container) !== undefined;
  const form = faultOfForm(command, hasImage);
  return [
    ...(container === undefined ? [] : asked(containerRows, container)),
    ...networkAsked(container, resources).faults,
    ...(form === null ? [] : [form]),
    ...wishesOf(command, container, hasImage, { ...NO_PARENT, ...around }).faults,
    ...(hasImage && runtime === "process" ? ["an image (this agent runs plain processes)"] : []),
    ...(hasImage && around !== undefined ? asked(innerRows, container ?? {}) : []),
  ];
}

/** The sandbox's real path is irrelevant for validation. */
const NO_PARENT = { own: "/" };

/** Returns the container's image reference, from either MesosInfo or DockerInfo. */
export function imageOf(container: ContainerInfo | undefined): string | undefined {
  return container?.mesos?.image?.docker?.name ?? container?.docker?.image;
}

/** Whether the image must be pulled even if it is cached. */
export function wantsPull(container: ContainerInfo | undefined): boolean {
  return container?.mesos?.image?.cached === false || container?.docker?.force_pull_image === true;
}

function asked<Subject>(rows: readonly Row<Subject>[], subject: Subject): readonly string[] {
  return rows.filter(([, asks]) => asks(subject)).map(([what]) => what);
}
