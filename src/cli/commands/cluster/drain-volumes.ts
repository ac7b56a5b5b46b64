// What `tepui agents drain` does about the data on an agent: it moves the named volumes, and lists what stays.

import { setTimeout as sleep } from "node:timers/promises";
import { LAYER_PATHS, type LayerInfo } from "../../../contract/layers/api.ts";
import type { VolumeInfo, VolumeMovePlan } from "../../../contract/named-volumes.ts";
import type { Resource } from "../../../contract/types.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { credentialsFor } from "../../client/agents.ts";
import { expectOk, RejectedError, request } from "../../client/http.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { checkMove, followMove, listVolumes, namesOf, requestMove } from "../../client/volume-moves.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { printNotice } from "../../output/terminal.ts";

const NAMED_VOLUMES_ROLE = "-volumes";
/** How long a drain waits for the tasks of a moved volume to run again. */
const RESTART_WAIT_MS = 120_000;
const POLL_MS = 250;
const AGENT_TIMEOUT_MS = 2_000;

export const STARTS_AFTER_DRAIN =
  "a spread constraint lets its task start only when the agent has been drained";

type VolumeKey = VolumeMovePlan["volumes"][number];

/** The fields of an agent in `/state` that this module reads. */
export interface DrainedAgent {
  readonly id: string;
  readonly pid?: string;
  readonly active: boolean;
  readonly deactivated: boolean;
  readonly reserved_resources_full?: Readonly<Record<string, readonly Resource[]>>;
}

interface Staying {
  readonly text: string;
  readonly isUsed: boolean;
}

export interface DataPlan {
  readonly moves: readonly VolumeMovePlan[];
  /** One sentence for each thing that stays on the agent. */
  readonly stays: readonly string[];
  /** Those of `stays` that the operator has not chosen, and that cost a running task or, with --mark-gone, data. */
  readonly obstacles: readonly string[];
}

interface DrainOptions extends OperatorFlags {
  readonly keepVolumes?: boolean;
  readonly markGone?: boolean;
}

/** Each move is checked as if it were the only one, so a later one may get another target. */
export async function planData(
  agent: DrainedAgent,
  flags: DrainOptions,
  deadlineMs?: number,
): Promise<DataPlan> {
  const [moves, staying]: [VolumeMovePlan[], Staying[]] = [[], []];
  const volumes = await listVolumes(flags).catch((error: unknown) => {
    // Masters of older releases do not serve the route.
    if (error instanceof RejectedError) return [];
    throw error;
  });
  const held = volumes.filter(
    ({ agentId, status, isFree }) => agentId === agent.id && status !== "lost" && !isFree,
  );
  for (const volume of held) {
    const { name, owner } = volume;
    if (moves.some((move) => move.volumes.some((each) => each.name === name && each.owner === owner)))
      continue;
    try {
      if (flags.keepVolumes === true) staying.push(namedVolume(volume, ""));
      else moves.push(await checkMove({ name, owner }, undefined, flags, deadlineMs));
    } catch (error) {
      staying.push(namedVolume(volume, ` ${errorMessage(error)}`));
    }
  }
  const all = [...staying, ...(await persistentVolumes(agent, flags))];
  const obstacles = all.filter(({ isUsed }) => flags.keepVolumes !== true && (isUsed || flags.markGone));
  return {
    moves,
    stays: [...all.map(({ text }) => text), ...(await layers(agent))],
    obstacles: obstacles.map(({ text }) => text),
  };
}

/** A volume that has moved, and how many of its tasks ran before. */
export interface Restart {
  readonly plan: VolumeMovePlan;
  readonly running: number;
}

/**
 * One at a time, so that only the tasks of one move are stopped at once.
 * @returns the moves whose tasks start only after the drain. They come last, to keep that outage short
 * @throws Error if a move fails, or its tasks stay down
 */
export async function moveData(
  { moves }: DataPlan,
  flags: OperatorFlags,
  deadlineMs?: number,
): Promise<readonly Restart[]> {
  const late: VolumeKey[] = [];
  for (const volume of moves.flatMap(({ volumes }) => volumes[0] ?? [])) {
    const checked = await checkMove(volume, undefined, flags, deadlineMs);
    if (checked.needsDrain) late.push(volume);
    else await waitForRestart(await move(volume, checked, flags, deadlineMs), flags, deadlineMs);
  }
  const restarts: Restart[] = [];
  for (const volume of late) {
    const checked = await checkMove(volume, undefined, flags, deadlineMs);
    restarts.push(await move(volume, checked, flags, deadlineMs));
    printNotice(`${namesOf(checked)}: ${STARTS_AFTER_DRAIN}`);
  }
  return restarts;
}

async function move(
  volume: VolumeKey,
  { agentId }: VolumeMovePlan,
  flags: OperatorFlags,
  deadlineMs?: number,
): Promise<Restart> {
  const running = await countRunning(volume, flags);
  const plan = await requestMove(volume, { agent: agentId, dryRun: false }, flags);
  await followMove(plan, flags, deadlineMs);
  printNotice(`moved ${namesOf(plan)} to ${plan.hostname}`);
  return { plan, running };
}

/** A Docker container needs the agent for its files until it runs again. @throws Error if the tasks stay down */
export async function waitForRestart(
  { plan, running }: Restart,
  flags: OperatorFlags,
  deadlineMs = Infinity,
): Promise<void> {
  const [first] = plan.volumes;
  const untilMs = Math.min(performance.now() + RESTART_WAIT_MS, deadlineMs);
  while (first !== undefined && (await countRunning(first, flags)) < running) {
    if (performance.now() >= untilMs)
      throw new Error(
        `not all tasks of ${namesOf(plan)} are running again; see tepui why, or run the command again to go on without them`,
      );
    await sleep(POLL_MS);
  }
}

async function countRunning({ name, owner }: VolumeKey, flags: OperatorFlags): Promise<number> {
  const { users = [] } =
    (await listVolumes(flags)).find((each) => each.name === name && each.owner === owner) ?? {};
  let running = 0;
  for (const { frameworkId, taskId } of users) {
    const query = new URLSearchParams({ framework_id: frameworkId, task_id: taskId });
    const { tasks } = (await queryLeader(`/tasks?${query}`, clusterTarget(flags))) as {
      tasks: { state: string }[];
    };
    if (tasks.some(({ state }) => state === "TASK_RUNNING")) running++;
  }
  return running;
}

function namedVolume({ name, users, driver }: VolumeInfo, reason: string): Staying {
  const tasks = users.map(({ taskId }) => taskId).join(", ");
  if (driver !== undefined)
    return {
      text: `The drain stops ${tasks || "no task"}, and then any agent with room can take over Ceph volume ${name}.${reason}`,
      isUsed: tasks !== "",
    };
  const stopped = tasks === "" ? "" : `, so the drain stops ${tasks} until the agent is reactivated`;
  return { text: `Volume ${name} stays on the agent${stopped}.${reason}`, isUsed: tasks !== "" };
}

async function persistentVolumes(
  { id, reserved_resources_full: reserved = {} }: DrainedAgent,
  flags: OperatorFlags,
): Promise<readonly Staying[]> {
  const volumes = Object.entries(reserved).flatMap(([role, resources]) =>
    resources.flatMap(({ disk }) =>
      disk?.persistence === undefined || role === NAMED_VOLUMES_ROLE ? [] : { role, id: disk.persistence.id },
    ),
  );
  if (volumes.length === 0) return [];
  const { slaves } = (await queryLeader(
    `/slaves?${new URLSearchParams({ slave_id: id })}`,
    clusterTarget(flags),
  )) as {
    slaves: { used_resources_full?: readonly Resource[] }[];
  };
  const used = slaves
    .flatMap((each) => each.used_resources_full ?? [])
    .map(({ disk }) => disk?.persistence?.id);
  return volumes.map((volume) => ({
    text: `Persistent volume ${volume.id} of role ${volume.role} stays on the agent, and its task waits for it.`,
    isUsed: used.includes(volume.id),
  }));
}

/** A drain must also work for an agent that the client cannot reach. */
async function layers({ pid = "", active, deactivated }: DrainedAgent): Promise<readonly string[]> {
  if (!active && !deactivated) return [];
  const address = pid.slice(pid.indexOf("@") + 1);
  const all = await credentialsFor(address)
    .then((credentials) =>
      request(`http://${address}${LAYER_PATHS.layers}`, { credentials, timeoutMs: AGENT_TIMEOUT_MS }),
    )
    .then((response) => JSON.parse(expectOk(response)) as readonly LayerInfo[])
    .catch(() => []);
  return all.map(
    ({ id, image }) =>
      `The files of Docker container ${id.slice(0, 12)} (${image}) stay on the agent, unless it starts after its volumes have moved.`,
  );
}
