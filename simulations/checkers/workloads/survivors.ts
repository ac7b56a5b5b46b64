// A restore kills nothing: the tasks that run at a restore get no signal until their users act again.
import type { Event } from "../../../src/state/events.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { ownerOf } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("restore-kills-nothing");

export class Survivors {
  /** The ids of the tasks that were killed before the restore, or preempted. */
  readonly #doomed = new Set<string>();
  #watched: readonly SimContainer[] | undefined;

  observe(event: Event): void {
    if (event.kind === "TaskKillRequested" && this.#watched === undefined) this.#doomed.add(event.taskId);
    if (event.kind === "PreemptionStarted")
      for (const id of event.preemption.victims.flatMap(({ taskIds }) => taskIds)) this.#doomed.add(id);
  }

  /** @param changing the ids of the objects whose change the backup continues */
  restored(running: readonly SimContainer[], changing: readonly string[]): void {
    this.#watched = running.filter((each) => {
      const id = ownerOf(each)?.id;
      return id !== undefined && !changing.includes(id) && !each.signalled;
    });
  }

  /** @returns the number of tasks that were watched */
  check(): number {
    for (const { taskId, signalled } of this.#watched ?? [])
      check(!signalled || this.#doomed.has(taskId), "a task is killed after a restore", () => ({ taskId }));
    return this.#watched?.length ?? 0;
  }
}
