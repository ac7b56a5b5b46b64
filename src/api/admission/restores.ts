// Applies the admission check to the restore of a volume, to choose its agent.

import type { AgentId } from "../../kernel/ids.ts";
import {
  checkRestore,
  type RestoreVolume,
  restoredSize,
  selectRestoreAgent,
} from "../../state/backups/restore.ts";
import { findNamedVolume, isBeingRestored } from "../../state/named-volumes/model.ts";
import type { VolumeName } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";
import type { Admission } from "./admission.ts";
import { incomingVolume } from "./incoming.ts";
import { ADMISSION_AGENTS_ASKED_MAX } from "./limits.ts";

export class RestoreAdmission {
  readonly #context: Pick<BaseContext, "master" | "clock">;
  readonly #admission: Admission;
  /** The data that restores in progress will write. An agent's free space shows only what they have written so far. */
  #promised: readonly (VolumeName & { readonly bytes: number })[] = [];

  constructor(context: Pick<BaseContext, "master" | "clock">, admission: Admission) {
    this.#context = context;
    this.#admission = admission;
  }

  /**
   * Returns the command for an agent that has passed, or why none has. A pull in progress goes on during the restore.
   * @param dataBytes the size of the backup's data, which older backups lack
   */
  async admit(command: RestoreVolume, dataBytes: number | undefined): Promise<RestoreVolume | string> {
    const bytes = command.driver === "rbd" ? 0 : dataBytes;
    if (command.skipsCheck === true) return command;
    // `decide` responds to a repeated or invalid request.
    if (checkRestore(this.#context.master.state(), command) !== null) return command;
    const freeBytes = bytes === undefined ? await this.#measure(command) : undefined;
    const choice = await this.#admission.choose((state, refusals) => {
      const chosen = selectRestoreAgent(state, this.#context.clock.wallMs(), command, refusals, freeBytes);
      if (typeof chosen === "string") return chosen;
      const volume = findNamedVolume(state, command);
      const size = restoredSize(command, volume);
      const incoming = incomingVolume(command.owner, [size], command.replaces ? volume : undefined);
      return {
        ...chosen,
        bytes: (bytes ?? 0) + this.#promisedOn(chosen.target.id),
        incoming: incoming && { ...incoming, bytes: bytes ?? 0 },
      };
    });
    if (choice.status === "refused") return choice.reason;
    const { owner, name } = command;
    const others = this.#promised.filter((each) => this.#agentOf(each) !== undefined);
    this.#promised = [...others, { owner, name, bytes: bytes ?? 0 }];
    return { ...command, agentIds: [choice.chosen.target.id] };
  }

  /** Data of an unknown size goes where most space is really free. */
  async #measure(command: RestoreVolume): Promise<ReadonlyMap<AgentId, number>> {
    const state = this.#context.master.state();
    const asked = new Map<AgentId, string>();
    const results: Promise<readonly [AgentId, number]>[] = [];
    while (asked.size < ADMISSION_AGENTS_ASKED_MAX) {
      const next = selectRestoreAgent(state, this.#context.clock.wallMs(), command, asked);
      if (typeof next === "string") break;
      const { id } = next.target;
      asked.set(id, "");
      results.push(this.#admission.ask(next.target, {}).then(({ freeBytes = 0 }) => [id, freeBytes]));
    }
    return new Map(await Promise.all(results));
  }

  #promisedOn(agentId: AgentId): number {
    return this.#promised.reduce((sum, each) => sum + (this.#agentOf(each) === agentId ? each.bytes : 0), 0);
  }

  #agentOf(name: VolumeName): AgentId | undefined {
    const volume = findNamedVolume(this.#context.master.state(), name);
    return volume !== undefined && isBeingRestored(volume) ? volume.restore?.place.agentId : undefined;
  }
}
