// What each release asks of the operator beyond the rolling upgrade, and how to tell whether a cluster is affected.
// CHANGELOG.md has the changes that a cluster's state does not reveal.

import { DOCKER_FRAMEWORK } from "../../../kernel/built-in/frameworks.ts";
import { DATA_STEPS } from "./steps/data.ts";
import { DEFAULT_STEPS } from "./steps/defaults.ts";
import { DEFINITION_STEPS } from "./steps/definitions.ts";
import { GPU_STEPS } from "./steps/gpus.ts";
import { IMAGE_STEPS } from "./steps/images.ts";
import { LISTENER_STEPS } from "./steps/listeners.ts";
import { RIGHTS_STEPS } from "./steps/rights.ts";
import { SETUP_STEPS } from "./steps/setup.ts";
import { WRITER_STEPS } from "./steps/writers.ts";
import type { Mounts, ReleaseStep, Survey, Workload } from "./survey.ts";

/** The masters do not know which volumes hold bind mounts. A namesake only causes needless advice. */
const UPLOAD_VOLUME = /upload_/;
const SMB_TYPES: readonly (string | undefined)[] = ["cifs", "smb3"];

export const RELEASE_STEPS: readonly ReleaseStep[] = [
  {
    since: 12,
    when: "before",
    text: 'Read "Changes since log format 11" in CHANGELOG.md: it concerns settings files, scripts and firewalls, which this command cannot read.',
    find: async () => true,
  },
  {
    since: 7,
    when: "after",
    text: "Rotate these secrets, because older logs and backups have them in clear text.",
    find: ({ secrets }) => names(secrets),
  },
  {
    since: 11,
    when: "after",
    text: "Enable scheduled backups of the masters; tepui doctor cluster prints the steps.",
    find: async ({ hasScheduledBackups }) => !(await hasScheduledBackups()),
  },
  {
    since: 11,
    when: "before",
    text: "Review the NetworkPolicies of these Kubernetes clusters, because the new nodes enforce them.",
    find: ({ kubernetes }) => names(kubernetes),
  },
  {
    since: 11,
    when: "after",
    text: "Set limits for these namespaces, which have none; tepui doctor cluster prints the commands.",
    find: ({ namespaces }) => names(namespaces),
  },
  {
    since: 11,
    when: "after",
    text: "Run tepui volume resize to hold these volumes to their size, and restart their tasks before you move them.",
    find: ({ volumes }) => names(volumes),
  },
  {
    since: 12,
    when: "before",
    text: "If several tasks of these workloads write to one volume on purpose, add the label TEPUI_SHARED_VOLUMES=true.",
    find: (survey) => workloads(survey, mayAddWriter),
  },
  {
    since: 12,
    when: "before",
    text: 'Check the TEPUI_* labels of these workloads: "5m" will mean five minutes, and "yes" will mean true.',
    find: (survey) => workloads(survey, hasReinterpretedLabel),
  },
  {
    since: 12,
    when: "before",
    text: "Install the package attr on the agents, which need it to move and back up volumes.",
    find: async ({ volumes }) => (await volumes()).length > 0,
  },
  {
    since: 12,
    when: "after",
    text: "Run tepui volume repository --check, because an earlier release could corrupt the repository. Load the new alerts.yml, which reports such damage.",
    find: async ({ repository }) => (await repository()) !== null,
  },
  {
    since: 12,
    when: "after",
    text: "Run tepui doctor cluster, and replace those of these tokens that it names. A new token of a namespace has the principal NAMESPACE:NAME.",
    find: async ({ tokens }) =>
      (await tokens()).flatMap(({ principal, namespace }) =>
        namespace === undefined || principal.startsWith(`${namespace}:`)
          ? []
          : `${principal} in ${namespace}`,
      ),
  },
  {
    since: 12,
    when: "after",
    text: "Change the passwords of the SMB shares, because older logs and backups have them in clear text.",
    find: async (survey) => [
      ...(await survey.sharedStorage()).flatMap(({ name, type }) => (SMB_TYPES.includes(type) ? name : [])),
      ...(await workloads(survey, (each) =>
        mountsOf(each).some(({ driverOptions }) => SMB_TYPES.includes(driverOptions?.type)),
      )),
    ],
  },
  {
    since: 12,
    when: "after",
    text: "These jobs will wait for resources without a deadline. To keep the former default, set maxLaunchDelay or startingDeadlineSeconds and apply them again.",
    find: (survey) => workloads(survey, hasFormerDefaultDeadline),
  },
  {
    since: 13,
    when: "before",
    text: 'If tepui-services.service comes from tepui setup and not from a package, add the lines under "Units from tepui setup" in CHANGELOG.md. They keep Docker\'s published ports open during restarts.',
    find: async ({ frameworks }) =>
      (await frameworks()).some(({ name, TASK_RUNNING }) => name === DOCKER_FRAMEWORK && TASK_RUNNING > 0),
  },
  {
    since: 13,
    when: "before",
    text: "Tell the users of jobs that the queue will follow recent usage, and that tepui job stop needs --all-users to stop colleagues' runs along with their own. After the finalization, fair share spares tasks that end within seven days; the masters' --fair-share-protection 0 turns that off.",
    find: async ({ jobs }) => (await jobs()).length > 0,
  },
  {
    since: 13,
    when: "before",
    text: "If these gangs have retries, an image and no writable mount, they will start again as soon as an agent is unreachable. After the finalization, unreachableStrategy makes them wait.",
    find: (survey) => workloads(survey, ({ run }) => run?.gang === true),
  },
  {
    since: 13,
    when: "before",
    text: 'Read "GPUs" under 0.13.0 in CHANGELOG.md: MIG slices get their own type, CUDA_VISIBLE_DEVICES has UUIDs, and containers no longer share a GPU by naming it. After upgrading each of these agents, check tepui agents gpus HOST.',
    find: async ({ agents }) =>
      (await agents()).flatMap(({ hostname, resources }) => (resources.gpus ? hostname : [])),
  },
  {
    since: 13,
    when: "before",
    text: "If your machines have several interfaces, check the scripts that add agents: without --ip, a new agent advertises its address on the route to the masters. Existing agents keep theirs.",
    find: hasRemoteAgents,
  },
  {
    since: 13,
    when: "before",
    text: "If an agent emulates the CPU architecture of other agents, make sure that the emulator is in /proc/sys/fs/binfmt_misc before the agent starts. Otherwise it will get no tasks with such images.",
    find: hasRemoteAgents,
  },
  {
    since: 13,
    when: "before",
    text: "If your own frameworks raise the limit rtprio for plain processes in these namespaces, allow the rule privileged there. Otherwise those launches will be refused.",
    find: ({ namespaces }) => names(namespaces),
  },
  {
    since: 13,
    when: "before",
    text: "Check the host mounts of these namespaces. If host-mounts lists a symlink that a task could replace, list its target too. With root=none, mount no file inside a writable host mount. Otherwise those launches will be refused.",
    find: async ({ namespaces }) =>
      (await namespaces()).flatMap(({ name, policy }) => (policy?.hostMounts.length ? name : [])),
  },
  {
    since: 13,
    when: "after",
    text: "Users of Docker's bind mounts: upgrade the CLI and run tepui docker proxy. Only .tepuiignore keeps files out of a mount, so copy to it the lines of .dockerignore for files that must stay local.",
    find: async ({ volumes }) => (await names(volumes)).filter((name) => UPLOAD_VOLUME.test(name)),
  },
  {
    since: 13,
    when: "after",
    text: "Run tepui kubernetes upgrade NAME once for these clusters, which replaces their API servers and nodes. An older API server that is cut off accepts revoked kubeconfigs, and an older node does not follow changes of its GPUs.",
    find: ({ kubernetes }) => names(kubernetes),
  },
  {
    since: 13,
    when: "after",
    text: "These routers know only one machine's address. Before you replace masters, renew the certificates with tepui setup DIR --renew, and use the host master.mesos in TRAEFIK_PROVIDERS_HTTP_ENDPOINT.",
    find: (survey) =>
      workloads(survey, ({ env }) =>
        /^https:\/\/(?!master\.mesos)/.test(String(env?.TRAEFIK_PROVIDERS_HTTP_ENDPOINT)),
      ),
  },
  {
    since: 14,
    when: "before",
    text: "If agents run firewalld, open the host ports that their containers use, because containers will no longer be in its trusted zone. Each agent reloads firewalld once. After its upgrade, run sudo tepui doctor host there.",
    find: hasRemoteAgents,
  },
  ...WRITER_STEPS,
  ...DEFINITION_STEPS,
  ...IMAGE_STEPS,
  ...DATA_STEPS,
  ...LISTENER_STEPS,
  ...RIGHTS_STEPS,
  ...SETUP_STEPS,
  ...DEFAULT_STEPS,
  ...GPU_STEPS,
];

async function names(list: () => Promise<readonly { readonly name: string }[]>): Promise<readonly string[]> {
  return (await list()).map(({ name }) => name);
}

async function workloads(
  { apps, jobs }: Survey,
  isAffected: (workload: Workload) => boolean,
): Promise<readonly string[]> {
  return [...(await apps()), ...(await jobs())].filter(isAffected).map(({ id }) => id);
}

async function hasRemoteAgents({ agents }: Survey): Promise<boolean> {
  return (await agents()).some(({ pid }) => !/@(127\.|\[::1\])/.test(pid));
}

function mountsOf({ container, run }: Workload): NonNullable<Mounts["volumes"]> {
  return (container ?? run)?.volumes ?? [];
}

function mayAddWriter(workload: Workload): boolean {
  const { autoscaling, schedules = [], labels } = workload;
  const overlaps =
    autoscaling !== undefined || schedules.some(({ concurrencyPolicy }) => concurrencyPolicy === "ALLOW");
  const writes = mountsOf(workload).some(
    ({ name, mode, driverOptions }) => name !== undefined && mode !== "RO" && driverOptions === undefined,
  );
  return overlaps && writes && labels?.TEPUI_SHARED_VOLUMES === undefined;
}

function hasReinterpretedLabel({ labels = {} }: Workload): boolean {
  return Object.entries(labels).some(
    ([key, value]) => key.startsWith("TEPUI_") && /^\s*(yes|on|[\d.]+ ?[a-z]+)\s*$/i.test(value),
  );
}

function hasFormerDefaultDeadline({ run, schedules = [] }: Workload): boolean {
  return (
    run?.maxLaunchDelay === 3_600 ||
    schedules.some(({ startingDeadlineSeconds }) => startingDeadlineSeconds === 900)
  );
}
