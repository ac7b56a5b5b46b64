// Removes the uploaded directories that no store entry declares. An upload precedes the job that uses it, so it must be
// unused in two consecutive sweeps.
import { UPLOAD_SWEEP_MS } from "../../contract/uploads/limits.ts";
import type { Timer } from "../../kernel/ports.ts";
import { isRestoring } from "../../state/restore/model.ts";
import type { BaseContext } from "../base-context.ts";
import { pinnedDigests } from "./usage.ts";

export class UploadSweeper {
  readonly #context: BaseContext;
  readonly #onRemoved: () => void;
  #unused: ReadonlySet<string> = new Set();
  #timer: Timer | null = null;

  constructor(context: BaseContext, onRemoved: () => void) {
    this.#context = context;
    this.#onRemoved = onRemoved;
  }

  /** Sweeps for as long as this master leads and there are uploads. */
  start(): void {
    if (this.#timer === null && this.#uploadsByOwner().length > 0)
      this.#timer = this.#context.clock.after(UPLOAD_SWEEP_MS, () => this.#sweep());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #uploadsByOwner() {
    if (!this.#context.isLeading()) return [];
    return [...this.#context.master.state().images.values()]
      .map(({ owner, images }) => ({ owner, uploads: images.filter(({ upload }) => upload !== undefined) }))
      .filter(({ uploads }) => uploads.length > 0);
  }

  #sweep(): void {
    const { master } = this.#context;
    const unused = new Set<string>();
    for (const { owner, uploads } of this.#uploadsByOwner()) {
      if (isRestoring(master.state())) break;
      const pinned = pinnedDigests(master.state(), owner);
      const ids: string[] = [];
      for (const { id, updatedAt } of uploads.filter((each) => !pinned.has(each.id))) {
        // Uploading the same files again restarts the wait.
        const key = `${id} ${updatedAt} ${owner}`;
        unused.add(key);
        if (this.#unused.has(key)) ids.push(id);
      }
      if (ids.length > 0) void master.submit({ kind: "remove-images", owner, ids }).then(this.#onRemoved);
    }
    this.#unused = unused;
    this.#timer = null;
    this.start();
  }
}
