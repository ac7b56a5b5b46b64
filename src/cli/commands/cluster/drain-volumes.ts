// What `tepui agents drain` does about the data on an agent: it moves the named volumes, and lists what stays.

import { setTimeout as sleep } from "node:timers/promises";
import { LAYER_PATHS, type LayerInfo } from "../../../contract/layers/api.ts";
import type { VolumeInfo, VolumeMovePlan } from "../../../contract/named-volumes.ts";
import type { Resource } from "../../../contract/types.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { credentialsFor } from "../../client/agents.ts";
import { expectOk, RejectedError, request } from "../../client/http.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { followMove, listVolumes, namesOf, requestMove } from "../../client/volume-moves.ts";
import type { OperatorFlags } from "../../flags/client-settings.ts";
import { printNotice } from "../../output/terminal.ts";

const NAMED_VOLUMES_ROLE = "-volumes";
/** How long a drain waits for the tasks of a moved volume to run again. */
const RESTART_WAIT_MS = 60_000;
const POLL_MS = 250;
const AGENT_TIMEOUT_MS = 2_000;

/** The fields of an agent in `/state` that this module reads. */
export interface DrainedAgent {
  readonly id: string;
  readonly pid?: string;
  readonly active: boolean;
  readonly deactivated: boolean;
  readonly reserved_resources_full?: Readonly<Record<string, readonly Resource[]>>;
}

export interface DataPlan {
  readonly moves: readonly VolumeMovePlan[];
  /** One sentence for each thing that stays on the agent. */
  readonly stays: readonly string[];
}

/** Each move is planned as if it were the only one, so a later one may get another target. */
export async function planData(
  agent: DrainedAgent,
  keepsVolumes: boolean,
  flags: OperatorFlags,
): Promise<DataPlan> {
  const [moves, stays]: [VolumeMovePlan[], string[]] = [[], []];
  const volumes = await listVolumes(flags).catch((error: unknown) => {
    // Masters of older releases do not serve the route.
    if (error instanceof RejectedError) return [];
    throw error;
  });
  for (const volume of volumes.filter(({ agentId }) => agentId === agent.id)) {
    const { name, owner } = volume;
    if (moves.some((move) => move.volumes.some((each) => each.name === name && each.owner === owner)))
      continue;
    try {
      if (keepsVolumes) stays.push(staysText(volume, ""));
      else moves.push(await requestMove({ name, owner }, { dryRun: true }, flags));
    } catch (error) {
      stays.push(staysText(volume, ` ${errorMessage(error)}`));
    }
  }
  return { moves, stays: [...stays, ...persistentVolumes(agent), ...(await layers(agent))] };
}

/** One at a time, so that only the tasks of one move are stopped at once. @throws Error if a move fails */
export async function moveData(
  { moves }: DataPlan,
  flags: OperatorFlags,
  deadlineMs?: number,
): Promise<void> {
  for (const { volumes } of moves) {
    const [first] = volumes;
    if (first === undefined) continue;
    const running = await countRunning(first, flags);
    const plan = await requestMove(first, { dryRun: false }, flags);
    await followMove(plan, flags, deadlineMs);
    printNotice(`moved ${namesOf(plan)} to ${plan.hostname}`);
    // A Docker container still needs this agent for its files.
    const untilMs = Math.min(performance.now() + RESTART_WAIT_MS, deadlineMs ?? Infinity);
    while ((await countRunning(first, flags)) < running) {
      if (performance.now() < untilMs) await sleep(POLL_MS);
      else {
        printNotice(`not all tasks of ${namesOf(plan)} are running again; see tepui why`);
        break;
      }
    }
  }
}

async function countRunning(
  { name, owner }: VolumeMovePlan["volumes"][number],
  flags: OperatorFlags,
): Promise<number> {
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

function staysText({ name, users }: VolumeInfo, reason: string): string {
  const tasks = users.map(({ taskId }) => taskId).join(", ");
  const stopped = tasks === "" ? "" : `, so the drain stops ${tasks} until the agent is reactivated`;
  return `Volume ${name} stays on the agent${stopped}.${reason}`;
}

function persistentVolumes({ reserved_resources_full: reserved = {} }: DrainedAgent): readonly string[] {
  return Object.entries(reserved).flatMap(([role, resources]) =>
    resources.flatMap(({ disk }) =>
      disk?.persistence === undefined || role === NAMED_VOLUMES_ROLE
        ? []
        : `Persistent volume ${disk.persistence.id} of role ${role} stays on the agent, and its task waits for it.`,
    ),
  );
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
