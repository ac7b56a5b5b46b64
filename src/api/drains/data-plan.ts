// Decides which of an agent's volumes a drain moves, and whether those that stay forbid it.

import type { VolumeInfo, VolumeMovePlan } from "../../contract/named-volumes.ts";
import { type DrainConsent, type DrainWait, namesOf } from "../../kernel/agents/drain-run.ts";

export type VolumeKey = VolumeMovePlan["volumes"][number];

/** What a drain reads of the leader's state. */
export interface DrainedAgent {
  readonly id: string;
  /** Includes at least the agent's named volumes. */
  volumes(): Promise<readonly VolumeInfo[]>;
  volume(key: VolumeKey): Promise<VolumeInfo | undefined>;
  persistentVolumes(): Promise<readonly { role: string; id: string; isUsed: boolean }[]>;
  /** Describes the last copies of images and uploads that no other agent can take. */
  strandedCopies?(): Promise<readonly string[]>;
  /** The names of the tasks that end by themselves. */
  batchTasks(): Promise<readonly string[]>;
  countRunning(volume: VolumeKey): Promise<number>;
  /** Counts the volume's healthy tasks, and names the workloads of the others. Undefined if the drain does not wait for them. */
  healthOf?(volume: VolumeKey): { readonly healthy: number; readonly others: string } | undefined;
  /** Asks the budgets about the move of the volume, or else about the stop of all tasks. @returns the reason of a refusal */
  checkBudgets?(volume?: VolumeKey): DrainWait | string | undefined;
  /** Changes nothing. @returns the reason, if the move is refused */
  checkMove(volume: VolumeKey, target: string | undefined): Promise<VolumeMovePlan | string>;
}

export interface DataPlan {
  readonly moves: readonly VolumeMovePlan[];
  /** One sentence for each thing that stays on the agent. */
  readonly stays: readonly string[];
  /** What stays although the operator has not chosen that, and costs a running task or, with --mark-gone, data. */
  readonly obstacles: readonly string[];
}

export interface DataOptions extends DrainConsent {
  readonly markGone?: boolean;
}

interface Staying {
  readonly text: string;
  readonly isUsed: boolean;
}

/** A check can take minutes, because it pulls images. Each call continues where the previous one had to wait. */
export class DataPlanner {
  readonly #agent: DrainedAgent;
  readonly #options: DataOptions;
  readonly #moves: VolumeMovePlan[] = [];
  readonly #staying: Staying[] = [];
  readonly #planned = new Set<string>();
  /** Otherwise each slow failure would start a pull on another agent, without end. */
  readonly #targets = new Map<string, string>();

  constructor(agent: DrainedAgent, options: DataOptions) {
    this.#agent = agent;
    this.#options = options;
  }

  /**
   * Each move is checked as if it were the only one, so a later one may get another target.
   * @param isOverdue once it is true, the call returns its progress instead of checking the next volume
   */
  async plan(isOverdue = () => false): Promise<DataPlan | DrainWait> {
    const { keepVolumes = false, markGone = false } = this.#options;
    const volumes = (await this.#agent.volumes()).filter((each) => isHeldBy(this.#agent, each));
    const plannedBefore = this.#planned.size;
    for (const [at, volume] of volumes.entries()) {
      if (this.#planned.has(idOf(volume))) continue;
      if (this.#planned.size > plannedBefore && isOverdue())
        return { kind: "check", subject: "the volumes", detail: `${at} of ${volumes.length} are checked` };
      const checked = keepVolumes ? "" : await this.check(volume);
      if (typeof checked === "string") this.#staying.push(namedVolume(volume, checked && ` ${checked}`));
      else if ("kind" in checked) return checked;
      else this.#moves.push(checked);
      for (const each of typeof checked === "string" ? [volume] : checked.volumes)
        this.#planned.add(idOf(each));
    }
    const persistent = (await this.#agent.persistentVolumes()).map(({ role, id, isUsed }) => ({
      text: `Persistent volume ${id} of role ${role} stays on the agent, and its task waits for it.`,
      isUsed,
    }));
    const all = [...this.#staying, ...persistent];
    const copies = ((await this.#agent.strandedCopies?.()) ?? []).map((text) => ({ text, isUsed: false }));
    return {
      moves: this.#moves,
      stays: all.map(({ text }) => text),
      obstacles: [...all, ...copies]
        .filter(({ isUsed }) => !keepVolumes && (isUsed || markGone))
        .map(({ text }) => text),
    };
  }

  /** @returns the reason, if the move is refused */
  async check({ name, owner }: VolumeKey): Promise<VolumeMovePlan | DrainWait | string> {
    const id = idOf({ name, owner });
    const plan = await this.#agent.checkMove({ name, owner }, this.#targets.get(id));
    if (typeof plan === "string" || plan.pending === undefined) {
      this.#targets.delete(id);
      return plan;
    }
    if (plan.pending.step === "target") this.#targets.set(id, plan.agentId);
    return { kind: "check", subject: namesOf(plan), detail: plan.pending.reason };
  }
}

export function isHeldBy({ id }: DrainedAgent, { agentId, status, isFree }: VolumeInfo): boolean {
  return agentId === id && status !== "lost" && !isFree;
}

function idOf({ name, owner }: VolumeKey): string {
  return `${name} ${owner}`;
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
