// The leader's connections to the agents that run backup jobs, and the jobs that await a result.

import type { BackupJobFrame, BackupJobResult, BackupResultFrame } from "../../contract/backups/frames.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { BaseContext } from "../base-context.ts";
import { BACKUP_AGENTS_TRIED_MAX, BACKUP_AGENTS_TRIED_MS_MAX } from "./limits.ts";

export type Job = Omit<BackupJobFrame, "kind">;

export type AgentResult = BackupJobResult & { readonly agentId: AgentId };

export interface BackupFeatures {
  readonly takesBackups: boolean;
}

interface Link extends BackupFeatures {
  readonly send: (frame: BackupJobFrame) => void;
  /** Created for the first job, because a new leader connects all agents at once. */
  pending: Map<string, (result: BackupJobResult | null) => void> | null;
}

export class BackupAgents {
  readonly #context: Pick<BaseContext, "master" | "clock">;
  readonly #links = new Map<AgentId, Link>();

  constructor(context: Pick<BaseContext, "master" | "clock">) {
    this.#context = context;
  }

  connect(agentId: AgentId, { takesBackups }: BackupFeatures, send: Link["send"]): void {
    this.disconnect(agentId);
    this.#links.set(agentId, { takesBackups, send, pending: null });
  }

  disconnect(agentId: AgentId): void {
    for (const finish of this.#links.get(agentId)?.pending?.values() ?? []) finish(null);
    this.#links.delete(agentId);
  }

  receive(agentId: AgentId, result: BackupResultFrame): void {
    const { pending } = this.#links.get(agentId) ?? {};
    pending?.get(result.id)?.(result);
    pending?.delete(result.id);
  }

  isConnected(agentId: AgentId): boolean {
    return this.#links.has(agentId);
  }

  capable(): readonly AgentId[] {
    return [...this.#links].flatMap(([id, { takesBackups }]) => (takesBackups ? id : []));
  }

  /** Resolves to null if the agent disconnects. The job may then still be running. An error names the agent. */
  async run(agentId: AgentId, job: Job): Promise<BackupJobResult | null> {
    const link = this.#links.get(agentId);
    if (link === undefined) return null;
    const name = nameOfAgent(this.#context.master.state(), agentId);
    const result = await new Promise<BackupJobResult | null>((resolve) => {
      if (!link.takesBackups) return resolve({ error: "it does not run backups" });
      link.pending ??= new Map();
      link.pending.set(job.id, resolve);
      link.send({ kind: "backup-job", ...job });
    });
    return result?.error === undefined ? result : { ...result, error: `agent ${name}: ${result.error}` };
  }

  /** Tries a few agents, because one may lack restic or the way to the repository. Null if none has responded. */
  async runAnywhere(job: Job, candidates = this.capable()): Promise<AgentResult | null> {
    const { clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + BACKUP_AGENTS_TRIED_MS_MAX;
    let failure: AgentResult | null = null;
    for (const agentId of candidates.slice(0, BACKUP_AGENTS_TRIED_MAX)) {
      const result = await this.run(agentId, job);
      if (result !== null && result.error === undefined) return { ...result, agentId };
      failure ??= result && { ...result, agentId };
      this.demote(agentId);
      if (clock.monotonicMs() > deadlineMs) break;
    }
    return failure;
  }

  /** Call when the agent has failed a job that any agent could run. */
  demote(agentId: AgentId): void {
    const link = this.#links.get(agentId);
    if (link !== undefined && this.#links.delete(agentId)) this.#links.set(agentId, link);
  }
}
