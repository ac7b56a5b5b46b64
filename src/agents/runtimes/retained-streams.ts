// Holds containers' streams by ID and retains them briefly after removal, because a short command can exit before a
// client attaches.
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { ContainerStreams } from "../runtime.ts";
import { STREAM_RETENTION_MS } from "./limits.ts";

export class RetainedStreams {
  readonly #streams = new Map<ContainerId, ContainerStreams>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(id: ContainerId, streams: ContainerStreams): void {
    this.#streams.set(id, streams);
  }

  get(id: ContainerId): ContainerStreams | undefined {
    return this.#streams.get(id);
  }

  /** Call when the container is removed. */
  release(id: ContainerId): void {
    if (this.#streams.has(id)) this.#clock.after(STREAM_RETENTION_MS, () => this.#streams.delete(id));
  }
}
