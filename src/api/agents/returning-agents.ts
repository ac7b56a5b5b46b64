// A new leader has no agents until they reregister. Requests that it would refuse for that reason wait for them.

import { hasDisconnectedAgents } from "../../state/scheduling/pass.ts";
import type { BaseContext } from "../base-context.ts";
import type { PathName } from "../endpoints/routes.ts";
import { RETURNING_AGENTS_POLL_MS, RETURNING_AGENTS_WAIT_MS_MAX } from "../limits.ts";

const NEEDS_AGENTS: ReadonlySet<PathName | undefined> = new Set<PathName>([
  "POST /tepui/v1/admission",
  "POST /tepui/v1/images/tickets",
  "POST /tepui/v1/volumes",
  "POST /tepui/v1/rbd-volumes",
  "PUT /tepui/v1/ceph",
  "PUT /tepui/v1/log-forwarding",
  "POST /tepui/v1/volumes/move",
  "POST /tepui/v1/drains",
  "PUT /tepui/v1/task-networks",
  "PUT /tepui/v1/task-time-limits",
  "PUT /tepui/v1/backup-repository",
  "POST /tepui/v1/backup-check",
  "POST /tepui/v1/backup-prune",
  "POST /tepui/v1/volume-backups",
  "DELETE /tepui/v1/volume-backups",
  "POST /tepui/v1/volume-restores",
  "POST /tepui/v1/volume-verifications",
]);

type Context = Pick<BaseContext, "master" | "clock" | "isLeading">;

export class ReturningAgents {
  readonly #context: Context;
  /** In monotonic time. Undefined unless this term waits for agents. */
  #deadlineMs: number | undefined;
  #waiting: Promise<void> | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  onLeading(): void {
    const { master, clock } = this.#context;
    this.#deadlineMs = hasDisconnectedAgents(master.state())
      ? clock.monotonicMs() + RETURNING_AGENTS_WAIT_MS_MAX
      : undefined;
  }

  /** Undefined if the request need not wait. Afterwards, this master may no longer lead. */
  waitBefore(name: PathName | undefined): Promise<void> | undefined {
    if (!NEEDS_AGENTS.has(name) || !this.#isWaiting()) return undefined;
    this.#waiting ??= this.#wait();
    return this.#waiting;
  }

  #isWaiting(): boolean {
    const { clock, isLeading } = this.#context;
    return this.#deadlineMs !== undefined && clock.monotonicMs() < this.#deadlineMs && isLeading();
  }

  /** Lasts one interval longer than the registrations, because an agent then reports its images and features. */
  async #wait(): Promise<void> {
    const { master, clock } = this.#context;
    do {
      const haveReturned = !hasDisconnectedAgents(master.state());
      await new Promise<void>((resolve) => clock.after(RETURNING_AGENTS_POLL_MS, resolve));
      if (haveReturned && !hasDisconnectedAgents(master.state())) this.#deadlineMs = undefined;
    } while (this.#isWaiting());
    this.#waiting = undefined;
  }
}
