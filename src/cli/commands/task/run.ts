// `tepui run`: runs one task, streams its output, and exits with its exit code.

import { randomUUID } from "node:crypto";
import { Command, Option } from "commander";
import type { TerminalWindow } from "../../../frameworks/sdk/agent/process-io.ts";
import {
  Framework,
  FrameworkError,
  gpuTypeConstraints,
  hasEnded,
  poolConstraints,
  runTasks,
  type TaskRequest,
  type TaskStatus,
} from "../../../frameworks/sdk/index.ts";
import { isLostLaunch } from "../../../frameworks/sdk/tasks/run-tasks.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { gpuDefaults } from "../../../kernel/agents/gpu-defaults.ts";
import { nameAmong } from "../../../kernel/agents/name.ts";
import { isAtNamespaceLimit, taskEndOf } from "../../../kernel/declarations/launch-failure.ts";
import { noAgentCanJoin } from "../../../placement/networks.ts";
import { mastersSetting } from "../../flags/common-settings.ts";
import {
  containerSettings,
  toContainerFields,
  toNamedVolumes,
  validateContainerFlags,
} from "../../flags/container-flags.ts";
import { reportGpuDefaults } from "../../flags/gpu-flags.ts";
import {
  formatHealth,
  type HealthFlags,
  healthSettings,
  toHealthCheck,
  validateHealthFlags,
} from "../../flags/health-flags.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { formatHostPorts, PortNotices, portSettings } from "../../flags/port-flags.ts";
import { prioritySetting } from "../../flags/priority-flags.ts";
import { type FlagsOf, repeatable, type Setting, withSettings } from "../../flags/settings.ts";
import { parseTimeLimit } from "../../flags/time-limit-flags.ts";
import { sizeSettings } from "../../flags/workload-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { PendingNotices } from "../explain/pending-notices.ts";
import { sessionSettings } from "./exec.ts";
import { assertTerminal, windowSize } from "./local-terminal.ts";
import { secretSetting, toSecretFields, withNamespaceDefaults } from "./run-namespace.ts";
import { RunSession } from "./run-session.ts";
import { TaskOutput } from "./task-output.ts";
import { requireOwnVolumes } from "./volume-owners.ts";

/** How long to wait for a master before printing a notice. */
const NO_MASTER_NOTICE_MS = 3_000;

const SIZE_DEFAULT = { cpus: 0.1, mem: 32 };

const NO_COMMAND = "missing required argument 'command'; it is optional only with --image";

const NO_DETACHING =
  "--detach is not supported because the task stops when this command exits. Use tepui service run for a long-running program or tepui job run for a batch job";

/**
 * These states are printed after the task's remaining output. Other terminal states are printed at once, because the
 * agent may be gone.
 */
const EXIT_STATES: ReadonlySet<TaskStatus["state"]> = new Set([
  "TASK_FINISHED",
  "TASK_FAILED",
  "TASK_KILLED",
]);

const settings = [
  mastersSetting,
  { flags: "--name <name>", description: "name of the task", default: "run" },
  ...sizeSettings("task", SIZE_DEFAULT),
  {
    flags: "--image <image>",
    description: "Docker image name, or the path of an OCI archive on the agent",
  },
  ...sessionSettings,
  {
    flags: "--rm",
    description: "accepted for Docker compatibility; the container is always removed when the task exits",
  },
  {
    flags: "-d, --detach",
    description: "not supported; use tepui service run or tepui job run",
  },
  ...portSettings,
  { flags: "--role <role>", description: "role to receive offers for", default: "*" },
  { ...prioritySetting, default: 0 },
  {
    flags: "--time-limit <time>",
    description: "kill the task after this long, such as 10m; until then, fair share does not preempt it",
    defaultText: "the namespace's default",
    parse: parseTimeLimit,
  },
  {
    flags: "-u, --user <user>",
    description: "user to run as; looked up in the image, or on the agent if there is no image",
  },
  {
    flags: "--uri <uri>",
    description:
      "file to fetch into the sandbox before the task starts (an http or https URL, or an absolute path on the agent); " +
      "archives are extracted; can be repeated",
    parse: repeatable((text) => text.trim()),
  },
  ...containerSettings,
  secretSetting,
  ...healthSettings,
] as const satisfies readonly Setting[];

export interface RunFlags extends Omit<FlagsOf<typeof settings>, keyof HealthFlags>, NamespaceFlags {
  readonly cpus: number;
  readonly mem: number;
}

export function runCommand(): Command {
  const command = new Command("run")
    .description(
      "run a single task, stream its status and output, and exit with its exit code; Ctrl-C kills the task",
    )
    .usage("[options] -- COMMAND [ARGUMENT …]")
    .argument(
      "[command...]",
      "a shell command line (one argument) or a program and its arguments (several); defaults to the image's command",
    );
  return withNamespace(withSettings(command, settings))
    .addOption(new Option("--revocable").hideHelp())
    .on("option:revocable", () =>
      command.error("error: only jobs can be revocable; use tepui job submit --revocable -f"),
    )
    .hook("preAction", validateHealthFlags)
    .action(async (args: readonly string[], given: Omit<RunFlags, "cpus" | "mem"> & HealthFlags) => {
      // This command is the task's framework, so it chooses the defaults.
      const flags = { ...(gpuDefaults(given.gpus, { mem: given.memoryLimit }) ?? SIZE_DEFAULT), ...given };
      reportGpuDefaults(flags.name, flags);
      const scoped = await withNamespaceDefaults(flags);
      checkArguments(args, scoped, command);
      await runTask(args, scoped, (task) => ({ ...task, ...toHealthCheck(scoped) }));
    });
}

/** Sets the exit code to that of the task. @param adapt adds to the task what these flags do not express */
export async function runTask(
  args: readonly string[],
  flags: RunFlags,
  adapt: (task: TaskRequest) => TaskRequest,
): Promise<void> {
  if (flags.tty === true && flags.interactive === true) assertTerminal();
  const framework = createFramework(flags);
  let isStopping = false;
  framework.on("disconnected", ({ reason }) => {
    if (!isStopping) printNotice(`disconnected from the master (${reason}); looking for the leader`);
  });
  await subscribe(framework, flags.master);
  let taskId = `${flags.name}-${randomUUID()}`;
  const output = new TaskOutput(flags.tty === true);
  const teardown = async (): Promise<void> => {
    isStopping = true;
    await framework.stop({ teardown: true }).catch((error: unknown) => {
      if (!(error instanceof FrameworkError)) throw error;
    });
  };
  const interruption = handleInterrupts(framework, () => taskId, teardown);
  const waiting = new PendingNotices(framework, formatNeeds(flags));
  const ports = new PortNotices();
  const isSession = flags.interactive === true || flags.tty === true;
  const session = isSession ? new RunSession(args, flags) : null;
  const task = toTaskRequest(taskId, session?.taskArgs ?? args, flags);
  let refusal: string | undefined;
  try {
    const volumeNames = toNamedVolumes(flags).map(({ name }) => name);
    await requireOwnVolumes(framework, volumeNames, flags.master);
    const [outcome] = await runTasks(
      framework,
      [adapt({ ...task, ...toContainerFields(flags, terminalWindow(flags), session?.hasTaskInput) })],
      {
        attemptsMax: 1,
        relaunchPreempted: false,
        onLaunch: (id, offer) => {
          // The launch that replaces a lost one has another id.
          taskId = id;
          interruption.launched();
          ports.launched(offer);
          waiting.end();
          const name = nameAmong(offer.attributes)?.value;
          if (refusal === undefined) printNotice(`launching on ${name ?? offer.hostname}`);
          output.start(id, offer);
          // The output also shows the progress of fetching and image pulls before the task starts.
          output.follow();
          session?.launched(taskId, offer);
        },
        onUpdate: (_id, update) => {
          if (isAtNamespaceLimit(update)) {
            refusal = update.message;
            output.pause();
            interruption.refused();
            return;
          }
          if (isLostLaunch(update)) interruption.refused();
          if (session?.hasStarted !== true && !EXIT_STATES.has(update.state)) onUpdate(update, output);
          ports.update(update);
          session?.update(update, () => killForUser(framework, taskId, "the session has ended"));
        },
        // The pending notices report all other reasons in more detail.
        onWaiting: (_id, reason) => {
          if (reason === refusal || reason === noAgentCanJoin(flags.network ?? ""))
            printNotice(`waiting: ${reason}`);
        },
      },
    );
    await output.finish();
    if (outcome !== undefined && session?.hasStarted !== true && EXIT_STATES.has(outcome.status.state))
      onUpdate(outcome.status, output);
    const code = (await session?.code()) ?? null;
    // A session prints no status updates, and would otherwise end without a reason.
    if (session?.hasStarted === true && outcome !== undefined && isEvicted(outcome.status))
      onUpdate(outcome.status, output);
    process.exitCode = code ?? (outcome === undefined ? EXIT.failed : exitCode(outcome.status));
  } catch (error) {
    if (!(error instanceof FrameworkError && error.code === "stopped")) throw error;
    process.exitCode = EXIT.interrupted;
  } finally {
    waiting.end();
    output.stop();
    await teardown();
  }
}

function checkArguments(args: readonly string[], flags: RunFlags, command: Command): void {
  if (flags.detach === true) command.error(`error: ${NO_DETACHING}`);
  const flagError =
    args.length === 0 && flags.image === undefined && flags.tty !== true
      ? NO_COMMAND
      : validateContainerFlags(flags);
  if (flagError !== null) command.error(`error: ${flagError}`);
}

function createFramework(flags: RunFlags): Framework {
  const { cpus, mem, gpus, gpuType } = flags;
  const needs = { cpus, mem, ...(gpus ? { gpus } : {}) };
  const constraints = [...gpuTypeConstraints(gpuType), ...poolConstraints(flags.pool)];
  return new Framework({
    masters: flags.master,
    name: `run ${flags.name}`,
    roles: [flags.role],
    // Tells the master which resources the task is waiting for, so that `tepui why` can report them.
    minimumOffers: { [flags.role]: [needs] },
    ...(constraints.length > 0 && { offerConstraints: { [flags.role]: [constraints] } }),
    gpus: true,
    failoverTimeoutSeconds: 0,
  });
}

function formatNeeds(flags: RunFlags): string {
  const { cpus, mem, gpus } = flags;
  return `cpus:${cpus};mem:${mem}${gpus ? `;gpus:${gpus}` : ""}${formatHostPorts(flags)}`;
}

/** Returns null if the task has no terminal. */
function terminalWindow({ tty }: RunFlags): TerminalWindow | null {
  return tty === true ? windowSize(process.stdout) : null;
}

async function subscribe(framework: Framework, masters: readonly string[]): Promise<void> {
  const reasons = new Map(masters.map((master) => [master, "no response"]));
  framework.on("attempt", ({ master, reason }) => void reasons.set(master, reason));
  const notice = setTimeout(() => {
    const tried = [...reasons].map(([master, reason]) =>
      reason.includes(master) ? reason : `${master}: ${reason}`,
    );
    printNotice(`no master has responded yet (${tried.join("; ")}); retrying`);
  }, NO_MASTER_NOTICE_MS);
  try {
    await framework.start();
  } finally {
    clearTimeout(notice);
  }
}

/**
 * The first Ctrl-C or SIGTERM kills the task, or tears down the framework if no task was launched. A second one exits
 * immediately.
 */
function handleInterrupts(
  framework: Framework,
  taskId: () => string,
  teardown: () => Promise<void>,
): { launched(): void; refused(): void } {
  let isLaunched = false;
  let isInterrupted = false;
  const kill = (): void => killForUser(framework, taskId(), "tepui run was interrupted");
  const end = (): void => void process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  const interrupt = (): void => {
    end();
    isInterrupted = true;
    if (!isLaunched) {
      void teardown();
      return;
    }
    printNotice("killing the task");
    kill();
    // The KILL call may be lost in a master failover.
    framework.on("subscribed", kill);
  };
  process.on("SIGINT", interrupt).on("SIGTERM", interrupt);
  return {
    launched() {
      isLaunched = true;
      if (isInterrupted) void teardown();
    },
    refused() {
      isLaunched = false;
      if (isInterrupted) void teardown();
    },
  };
}

function killForUser(framework: Framework, taskId: string, detail: string): void {
  framework.kill(taskId, undefined, undefined, { cause: "user", detail }).catch(() => undefined);
}

function isEvicted(status: TaskStatus): boolean {
  return (
    status.reason === "REASON_CONTAINER_PREEMPTED" ||
    status.reason === "REASON_MAX_COMPLETION_TIME_REACHED" ||
    taskEndOf(status).cause === "agent-drained"
  );
}

function onUpdate(update: TaskStatus, output: TaskOutput): void {
  const detail = update.message === undefined ? "" : `: ${update.message}`;
  const drained = taskEndOf(update).cause === "agent-drained" ? " (its agent was drained)" : "";
  const late = update.reason === "REASON_MAX_COMPLETION_TIME_REACHED" ? " (it exceeded its time limit)" : "";
  printNotice(`${update.state}${formatHealth(update)}${detail}${drained}${late}`);
  if (!hasEnded(update)) output.follow();
}

/** Follows the shell convention: the exit code, or 128 + the signal number. */
function exitCode(status: TaskStatus): number {
  if (status.state === "TASK_FINISHED") return EXIT.done;
  // A task that was preempted or killed by its health check counts as failed, not interrupted.
  if (status.reason === "REASON_CONTAINER_PREEMPTED") return EXIT.failed;
  if (status.state === "TASK_KILLED" && status.healthy !== false) return EXIT.interrupted;
  // Scripts rely on this code for a task that has exceeded its memory or its disk space.
  if (status.reason?.startsWith("REASON_CONTAINER_LIMITATION")) return EXIT.failed;
  // A task can fail with exit code 0, for example after exceeding its time limit.
  return taskEndOf(status).exitCode || EXIT.failed;
}

function toTaskRequest(id: string, args: readonly string[], flags: RunFlags): TaskRequest {
  const [only] = args;
  const { name, cpus, mem, gpus, gpuType, pool, priority, timeLimit, image, network, user } = flags;
  return {
    id,
    name,
    cpus,
    mem,
    priority,
    command: args.length === 1 && only !== undefined && flags.entrypoint === undefined ? only : args,
    // On the host's network, every port that the container opens would be public.
    ...(image === undefined ? {} : { image, resolvesTag: true, network: "bridge" }),
    ...omitUndefined({ gpus, gpuType, pool, timeLimitSeconds: timeLimit, user }),
    ...omitUndefined({ network, ports: flags.publish, uris: flags.uri }),
    ...toSecretFields(flags),
    namedVolumes: toNamedVolumes(flags),
  };
}
