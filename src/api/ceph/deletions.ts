// Has agents delete the images of removed volumes, one at a time, until the log records that all are gone.
import type { Timer } from "../../kernel/ports.ts";
import type { DiscardedImage } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";
import type { SecretBox } from "../store/secrets.ts";
import { openCephAccess } from "./access.ts";
import { cephAgents, NO_CEPH_AGENT, runCephTask } from "./agent-tasks.ts";
import { CEPH_DELETION_DELAY_MS, CEPH_DELETION_MS_MAX } from "./limits.ts";

export class RbdDeletions {
  readonly #context: BaseContext;
  readonly #secrets: SecretBox | null;
  /** Stays set while its attempt runs. */
  #timer: Timer | undefined;

  constructor(context: BaseContext, secrets: SecretBox | null) {
    this.#context = context;
    this.#secrets = secrets;
  }

  /** Does nothing unless an image awaits deletion. */
  schedule(delayMs = CEPH_DELETION_DELAY_MS): void {
    const { master, clock } = this.#context;
    if (this.#timer !== undefined || !master.state().ceph?.discarded.length) return;
    const timer = clock.after(delayMs, async () => {
      const isDeleted = await this.#attempt();
      if (this.#timer !== timer) return;
      this.#timer = undefined;
      this.schedule(isDeleted ? 0 : CEPH_DELETION_DELAY_MS);
    });
    this.#timer = timer;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #attempt(): Promise<boolean> {
    const { master } = this.#context;
    const discarded = this.#anyOf(master.state().ceph?.discarded ?? []);
    // The state includes events that may never be committed.
    if (discarded === undefined || !(await master.confirmRead())) return false;
    const problem = await this.#delete(discarded);
    const outcome = await master.submit({ kind: "report-rbd-deletion", image: discarded.image, problem });
    return problem === null && outcome.kind === "done";
  }

  /** Returns the problem, or null. */
  async #delete({ fsid, pool, image, holder }: DiscardedImage): Promise<string | null> {
    const state = this.#context.master.state();
    const access = openCephAccess(state.ceph?.config ?? null, this.#secrets);
    if (typeof access === "string") return access;
    const agent = this.#anyOf(cephAgents(state));
    if (agent === undefined) return NO_CEPH_AGENT;
    const task = { do: "delete", fsid, pool, image, holder, access } as const;
    const { status, reason } = await runCephTask(this.#context, agent, task, CEPH_DELETION_MS_MAX);
    return status === "passed" ? null : reason;
  }

  /** At random, so that neither one image nor one agent holds up the rest. */
  #anyOf<Item>(items: readonly Item[]): Item | undefined {
    return items[this.#context.random.uint32() % items.length];
  }
}
