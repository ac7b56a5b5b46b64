// The queue of fetches, with limited concurrency. Each fetch starts with a fresh sandbox, which discards partial files
// from a crashed agent. Each result becomes a supervisor input.

import { localPath } from "../../contract/container-options/uris.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import type { Fetcher, MakeRoom, Sandboxes, Shares } from "../ports.ts";
import type { LaunchPolicy } from "../runtime.ts";
import type { Input } from "../supervisor/effects.ts";
import { FETCHES_IN_FLIGHT_MAX, NAMESPACE_FETCHES_MAX } from "./limits.ts";

export interface FetchQueueOptions {
  readonly fetcher: Fetcher;
  readonly sandboxes: Sandboxes;
  readonly shares?: Shares;
  readonly makeRoom?: MakeRoom;
  readonly withRoom: (
    container: ContainerRecord,
    fetch: (reserve: (bytes: number) => Promise<void>) => Promise<void>,
  ) => Promise<void>;
  readonly onInput: (input: Input) => void;
}

interface Fetch {
  readonly container: ContainerRecord;
  readonly policy: LaunchPolicy | undefined;
  readonly abortController: AbortController;
  /** The fetch gets no slot until the shares of its files and the lookup of its user have responded. */
  isBlocked: boolean;
}

export class FetchQueue {
  readonly #options: FetchQueueOptions;
  readonly #waiting: Fetch[] = [];
  readonly #abortControllers = new Map<ContainerId, AbortController>();
  readonly #inFlight = new Map<Promise<void>, Fetch>();

  constructor(options: FetchQueueOptions) {
    this.#options = options;
  }

  add(container: ContainerRecord, policy?: LaunchPolicy): void {
    const abortController = new AbortController();
    this.#abortControllers.set(container.containerId, abortController);
    const { shares } = this.#options;
    const files = (container.uris ?? []).flatMap(({ value }) => localPath(value) ?? []);
    const { user } = container.spec;
    const needsLookup = user !== undefined && shares?.isDirectoryUser(user) === true;
    const isBlocked = shares !== undefined && (files.length > 0 || needsLookup) && policy?.violation == null;
    const fetch = { container, policy, abortController, isBlocked };
    const unblock = () => {
      fetch.isBlocked = false;
      this.#startNext();
    };
    this.#waiting.push(fetch);
    const { signal } = abortController;
    if (isBlocked)
      Promise.all([
        shares.untilResponsive(files, signal),
        needsLookup && shares.waitForUser(user, signal),
      ]).then(unblock, unblock);
    else this.#startNext();
  }

  /** A canceled fetch is reported as failed; immediately, if it was still queued. */
  cancel(id: ContainerId): void {
    this.#abortControllers.get(id)?.abort();
    const index = this.#waiting.findIndex(({ container }) => container.containerId === id);
    if (index < 0) return;
    this.#waiting.splice(index, 1);
    this.#abortControllers.delete(id);
    this.#options.onInput({ kind: "fetch-failed", id, message: "cancelled" });
  }

  /** Aborts all fetches and resolves when they have stopped writing. */
  async stop(): Promise<void> {
    this.#waiting.length = 0;
    for (const stop of this.#abortControllers.values()) stop.abort();
    await Promise.all(this.#inFlight.keys());
  }

  #startNext(): void {
    while (this.#inFlight.size < FETCHES_IN_FLIGHT_MAX) {
      const next = this.#takeNext();
      if (next === undefined) return;
      const work = this.#fetch(next).then((input) => {
        this.#inFlight.delete(work);
        this.#abortControllers.delete(next.container.containerId);
        this.#options.onInput(input);
        this.#startNext();
      });
      this.#inFlight.set(work, next);
    }
  }

  /** A slow download holds its slot for as long as data arrives, so one namespace may not have all slots. */
  #takeNext(): Fetch | undefined {
    const running = Map.groupBy(this.#inFlight.values(), ({ policy }) => policy?.namespace.name);
    const at = this.#waiting.findIndex(
      ({ policy, isBlocked }) =>
        !isBlocked &&
        (policy === undefined || (running.get(policy.namespace.name)?.length ?? 0) < NAMESPACE_FETCHES_MAX),
    );
    return at < 0 ? undefined : this.#waiting.splice(at, 1)[0];
  }

  async #fetch({ container, policy, abortController: { signal } }: Fetch): Promise<Input> {
    const { containerId: id, sandbox: path, spec, uris = [] } = container;
    const { fetcher, sandboxes, withRoom, makeRoom } = this.#options;
    try {
      signal.throwIfAborted();
      if (policy?.violation != null) throw new Error(policy.violation);
      await sandboxes.remove(path);
      const sandbox = await sandboxes.create(path, null, policy?.boundUser !== undefined);
      const request = {
        sandbox,
        user: spec.user ?? null,
        uris,
        makeRoom,
        ...(spec.clusterImages && { granted: spec.clusterImages }),
      };
      await (policy === undefined
        ? fetcher.fetch(request, signal)
        : withRoom(container, (reserve) => fetcher.fetch({ ...request, policy, reserve }, signal)));
      return { kind: "fetched", id };
    } catch (error) {
      return { kind: "fetch-failed", id, message: errorMessage(error) };
    }
  }
}
