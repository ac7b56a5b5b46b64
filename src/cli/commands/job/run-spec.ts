// The flags that describe the tasks of a job or of a submission.

import type { RunSpec } from "../../../frameworks/jobs/definitions/types.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { containerSettings, validateContainerFlags } from "../../flags/container-flags.ts";
import { toGpuConstraints } from "../../flags/gpu-flags.ts";
import { parseSeconds } from "../../flags/health-flags.ts";
import { toPoolConstraints } from "../../flags/pool-flags.ts";
import { parseNetwork } from "../../flags/port-flags.ts";
import { prioritySetting } from "../../flags/priority-flags.ts";
import { toEnvSecrets } from "../../flags/secret-flags.ts";
import { type FlagsOf, type Setting, wholeNumber } from "../../flags/settings.ts";
import {
  sizeSettings,
  toDockerSpec,
  toMounts,
  toNetwork,
  toWorkloadFields,
} from "../../flags/workload-flags.ts";
import { printNotice } from "../../output/terminal.ts";
import { secretSetting } from "../task/run-namespace.ts";
import { gangSettings, toGangFields, validateGangFlags } from "./gang.ts";

const COUNT_MAX = 1_000_000;

export const runSpecSettings = [
  {
    flags: "-n, --instances <n>",
    description: "number of tasks; each gets its own TEPUI_INDEX, starting at 0",
    default: 1,
    parse: wholeNumber(1, COUNT_MAX),
  },
  {
    flags: "--parallel <n>",
    description: "maximum number of tasks that run at once",
    defaultText: "all",
    parse: wholeNumber(1, COUNT_MAX),
  },
  ...gangSettings,
  { flags: "--image <image>", description: "Docker image name, or the path of an OCI archive on the agent" },
  ...sizeSettings("task"),
  {
    flags: "--retries <n>",
    description: "how many times to retry a task that fails or is lost with its agent",
    defaultText: "no retries",
    parse: wholeNumber(0, COUNT_MAX),
  },
  {
    flags: "--unreachable-timeout <time>",
    description:
      'count a task as lost when its agent has been unreachable this long, although it may still run; or "never"',
    defaultText: "5m; 0 for a gang of containers with retries and no writable mount",
    parse: (text) => (text.trim().toLowerCase() === "never" ? "never" : parseSeconds(text)),
  },
  {
    flags: "--time-limit <time>",
    description: "kill a task and count it as failed after this long, such as 10m",
    parse: parseSeconds,
  },
  {
    flags: "--backfill",
    description:
      "also use resources that are held for other work, and be preempted when that work can start, or for fair share",
  },
  {
    flags: "--revocable",
    description:
      "run on the idle CPUs and memory of agents with oversubscription; an evicted task returns to the queue",
  },
  {
    flags: "--grace-period <time>",
    description: "time between SIGTERM and SIGKILL when a task is stopped or preempted, such as 1m",
    defaultText: "the agent's",
    parse: parseSeconds,
  },
  { ...prioritySetting, default: 0 },
  { flags: "--role <role>", description: "role to use resources from", defaultText: "*" },
  {
    flags: "--network <name>",
    description: "network to join: host, bridge, cluster, a named network or a CNI network",
    defaultText:
      "with --image, cluster if every agent can join it, or else bridge; host for a gang or a process",
    parse: parseNetwork,
  },
  // Job definitions have no fields for these two.
  ...containerSettings.filter(({ flags }) => !/^--(hostname|memory-limit) /.test(flags)),
  secretSetting,
  {
    flags: "--upload <directory>",
    description:
      "copy a local directory of up to 1 GiB into each task's sandbox, except what its .tepuiignore lists; the task starts there unless -w is set",
  },
  {
    flags: "-u, --user <user>",
    description: "user to run as, in the image or, without an image, on the agent",
  },
] as const satisfies readonly Setting[];

export interface RunSpecFlags extends FlagsOf<typeof runSpecSettings>, ServiceFlags {
  /** Set by `withUpload`. */
  readonly uploadUri?: string;
}

export function validateRunSpecFlags(flags: RunSpecFlags): string | null {
  // A job can have ulimits without an image.
  return validateContainerFlags({ ...flags, ulimit: [] }) ?? validateGangFlags(flags);
}

/** Uploads the directory of `--upload`, and returns the flags for `toRunSpec`. */
export async function withUpload<Flags extends RunSpecFlags>(jobId: string, flags: Flags): Promise<Flags> {
  if (flags.upload === undefined) return flags;
  if (flags.workdir !== undefined)
    printNotice(
      `the task starts in ${flags.workdir} because of --workdir, but the uploaded files are in $MESOS_SANDBOX; omit --workdir to start there`,
    );
  // The tar library would slow down the start of every job command.
  const { uploadDirectory } = await import("./upload.ts");
  return { ...flags, uploadUri: await uploadDirectory(flags.upload, jobId, flags.master) };
}

export function toRunSpec(args: readonly string[], flags: RunSpecFlags): Partial<RunSpec> {
  const { image, instances, network, parallel, priority, retries, role, timeLimit } = flags;
  const volumes = toMounts(flags);
  const constraints = [...toGpuConstraints(flags), ...toPoolConstraints(flags)].map(
    ([attribute, operator, value]) => ({ attribute, operator, value }),
  );
  const workload = toWorkloadFields(args, flags);
  return {
    ...workload,
    ...toEnvSecrets(workload, flags),
    ...toGangFields(flags),
    ...toUnreachableStrategy(flags),
    ...(flags.uploadUri !== undefined && { artifacts: [{ uri: flags.uploadUri }] }),
    instances,
    priority,
    ...(flags.backfill === true && { backfill: true }),
    ...(flags.revocable === true && { revocable: true }),
    ...omitUndefined({ taskKillGracePeriodSeconds: flags.gracePeriod, parallel, role }),
    ...(network === undefined ? {} : { networks: [toNetwork(network)] }),
    ...(timeLimit === undefined ? {} : { timeLimitSeconds: Math.ceil(timeLimit) }),
    ...(retries === undefined ? {} : { restart: { policy: "ON_FAILURE", retries } as RunSpec["restart"] }),
    ...(volumes.length === 0 ? {} : { volumes }),
    ...(constraints.length === 0 ? {} : { placement: { constraints } }),
    ...(image === undefined
      ? flags.ulimit && { ulimits: flags.ulimit }
      : {
          docker: { ...toDockerSpec(image, flags), ...(flags.pull === true ? { forcePullImage: true } : {}) },
        }),
  };
}

function toUnreachableStrategy({ unreachableTimeout: timeout }: RunSpecFlags): Partial<RunSpec> {
  if (timeout === undefined) return {};
  return {
    unreachableStrategy: timeout === "never" ? "disabled" : { inactiveAfterSeconds: Math.ceil(timeout) },
  };
}
