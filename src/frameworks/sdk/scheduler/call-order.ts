// Orders calls. They use several connections, so a busy master may read a later call first. A REVIVE that overtook an
// earlier SUPPRESS or DECLINE would be undone by it, and the framework would get no offers. A RECONCILE or KILL that
// overtook its task's ACCEPT would report the task as gone, and the framework would run it twice.
// Batches keep the order by themselves, so a REVIVE then waits for no response but that to an UPDATE_FRAMEWORK.
import { launchedTasks } from "../../../contract/calls/accept.ts";
import type { MessageInit } from "../../../contract/message-init.ts";
import type { SchedulerCall } from "../../../contract/types.ts";
import { Semaphore } from "../../../kernel/concurrency/semaphore.ts";
import { FrameworkError } from "../errors.ts";

type Call = MessageInit<Omit<SchedulerCall, "framework_id">>;

/** The calls of one subscription. */
export class CallOrder {
  /** Serializes SUPPRESS, REVIVE, REQUEST and UPDATE_FRAMEWORK. */
  readonly #mutex = new Semaphore(1);
  /** The ACCEPT and DECLINE calls in flight, which install offer filters. The ids of their tasks are collected on demand. */
  readonly #filterCalls = new Map<Promise<void>, { readonly call: Call; taskIds?: ReadonlySet<string> }>();
  /** A REQUEST replaces the previous one, so only one is in flight. */
  readonly #statements = new Semaphore(1);
  /** The batched calls in flight that name the framework's roles. */
  readonly #roleCalls = new Set<Promise<void>>();
  readonly #isBatched: boolean;
  #isClosed = false;

  constructor(isBatched = false) {
    this.#isBatched = isBatched;
  }

  /** Rejects the calls that still wait. They would otherwise undo later calls of the next subscription. */
  close(): void {
    this.#isClosed = true;
  }

  /** Only a RECONCILE or KILL waits, and only for the ACCEPT calls of its own tasks. */
  send(call: Call, sendNow: () => Promise<void>): Promise<void> {
    const launches = this.#launchesOf(call.kill === undefined ? call.reconcile?.tasks : [call.kill]);
    if (launches.length > 0) return Promise.allSettled(launches).then(() => this.#unlessClosed(sendNow));
    const sent = sendNow();
    if (call.accept === undefined && call.decline === undefined) return sent;
    const untrack = (): void => void this.#filterCalls.delete(sent);
    this.#filterCalls.set(sent, { call });
    sent.then(untrack, untrack);
    return sent;
  }

  /** For UPDATE_FRAMEWORK, which repeats the result of earlier calls, and changes the roles of later ones. */
  alone(call: () => Promise<void>): Promise<void> {
    return this.#mutex.run(async () => {
      if (this.#roleCalls.size > 0) await Promise.allSettled(this.#roleCalls);
      await this.#unlessClosed(call);
    });
  }

  async serialize(call: () => Promise<void>): Promise<void> {
    if (!this.#isBatched) return await this.alone(call);
    const { sent } = await this.#mutex.run(async () => {
      const sent = this.#unlessClosed(call).finally(() => this.#roleCalls.delete(sent));
      this.#roleCalls.add(sent);
      return { sent };
    });
    await sent;
  }

  statement(call: () => Promise<void>): Promise<void> {
    return this.#isBatched ? this.#statements.run(() => this.serialize(call)) : this.afterFilterCalls(call);
  }

  /**
   * Waits for the ACCEPT and DECLINE calls in flight. REVIVE clears the filters that they install, and REQUEST replaces
   * the demand that their launches reduce.
   */
  afterFilterCalls(call: () => Promise<void>): Promise<void> {
    if (this.#isBatched) return this.serialize(call);
    return this.#mutex.run(async () => {
      await Promise.allSettled(this.#filterCalls.keys());
      await this.#unlessClosed(call);
    });
  }

  #launchesOf(
    tasks: readonly { readonly task_id: { readonly value: string } }[] = [],
  ): readonly Promise<void>[] {
    if (tasks.length === 0) return [];
    return [...this.#filterCalls].flatMap(([sent, entry]) => {
      entry.taskIds ??= new Set(
        launchedTasks(entry.call.accept?.operations).map(({ task_id }) => task_id.value),
      );
      return tasks.some(({ task_id }) => entry.taskIds?.has(task_id.value)) ? [sent] : [];
    });
  }

  #unlessClosed(call: () => Promise<void>): Promise<void> {
    if (this.#isClosed)
      throw new FrameworkError("not-connected", "the subscription ended before the call was sent");
    return call();
  }
}
