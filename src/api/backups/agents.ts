// The leader's connections to the agents that run backup jobs, and the jobs that await a result.
import type { BackupJobFrame, BackupJobResult, BackupResultFrame } from "../../contract/backups/frames.ts";
import type { AgentId } from "../../kernel/ids.ts";
import type { BaseContext } from "../base-context.ts";
import { BACKUP_AGENTS_TRIED_MAX, BACKUP_AGENTS_TRIED_MS_MAX } from "./limits.ts";

export type Job = Omit<BackupJobFrame, "kind">;

interface Link {
  /** Null if the agent is too old. */
  readonly send: ((frame: BackupJobFrame) => void) | null;
  readonly pending: Map<string, (result: BackupJobResult | null) => void>;
}

export class BackupAgents {
  readonly #context: Pick<BaseContext, "master" | "clock">;
  /** An agent moves to the end when it fails a job that any agent could run. */
  readonly #links = new Map<AgentId, Link>();

  constructor(context: Pick<BaseContext, "master" | "clock">) {
    this.#context = context;
  }

  connect(agentId: AgentId, send: Link["send"]): void {
    this.#links.set(agentId, { send, pending: new Map() });
  }

  disconnect(agentId: AgentId): void {
    for (const finish of this.#links.get(agentId)?.pending.values() ?? []) finish(null);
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
    return [...this.#links].flatMap(([id, { send }]) => (send === null ? [] : id));
  }

  /** Resolves to null if the agent disconnects. The job may then still be running. An error names the agent. */
  async run(agentId: AgentId, job: Job): Promise<BackupJobResult | null> {
    const link = this.#links.get(agentId);
    if (link === undefined) return null;
    const { hostname } = this.#context.master.state().agents.get(agentId)?.spec ?? {};
    const result = await new Promise<BackupJobResult | null>((resolve) => {
      if (link.send === null) return resolve({ error: "its version does not support backups" });
      link.pending.set(job.id, resolve);
      link.send({ kind: "backup-job", ...job });
    });
    return result?.error === undefined ? result : { error: `agent ${hostname}: ${result.error}` };
  }

  /** Tries a few agents, because one may lack restic or the way to the repository. Null if none has responded. */
  async runAnywhere(job: Job): Promise<BackupJobResult | null> {
    const { clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + BACKUP_AGENTS_TRIED_MS_MAX;
    let failure: BackupJobResult | null = null;
    for (const agentId of this.capable().slice(0, BACKUP_AGENTS_TRIED_MAX)) {
      const result = await this.run(agentId, job);
      if (result !== null && result.error === undefined) return result;
      failure ??= result;
      const link = this.#links.get(agentId);
      if (link !== undefined && this.#links.delete(agentId)) this.#links.set(agentId, link);
      if (clock.monotonicMs() > deadlineMs) break;
    }
    return failure;
  }
}
