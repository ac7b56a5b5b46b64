// Removes the uploaded directories that no store entry declares. An upload precedes the job that uses it, so it must be
// unused in two consecutive sweeps. Those of finished runs go when their catalog is crowded or an agent is short of space.
import { UPLOAD_SWEEP_MS } from "../../contract/uploads/limits.ts";
import type { Timer } from "../../kernel/ports.ts";
import { displacedUploads, withoutIds } from "../../state/images/room.ts";
import { isRestoring } from "../../state/restore/model.ts";
import type { BaseContext } from "../base-context.ts";
import { pinnedDigests, spareUploads } from "./usage.ts";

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

  /** Removes the older half of each owner's spare uploads on an agent, which asks again if that is not enough. */
  release(held: ReadonlySet<string>, ageMsMin: number): void {
    const { master, clock } = this.#context;
    for (const { owner, uploads } of this.#uploadsByOwner()) {
      if (!uploads.some(({ digest }) => held.has(digest))) continue;
      const spare = spareUploads(master.state(), owner, clock.wallMs(), ageMsMin);
      const ids = spare.flatMap(({ id, digest }) => (held.has(digest) ? id : []));
      this.#remove(owner, ids.slice(0, Math.ceil(ids.length / 2)));
    }
  }

  #remove(owner: string, ids: readonly string[]): void {
    if (ids.length > 0)
      void this.#context.master.submit({ kind: "remove-images", owner, ids }).then(this.#onRemoved);
  }

  #uploadsByOwner() {
    if (!this.#context.isLeading()) return [];
    return [...this.#context.master.state().images.values()]
      .map(({ owner, images }) => ({
        owner,
        images,
        uploads: images.filter(({ upload }) => upload !== undefined),
      }))
      .filter(({ uploads }) => uploads.length > 0);
  }

  #sweep(): void {
    const { master, clock } = this.#context;
    const unused = new Set<string>();
    for (const { owner, images, uploads } of this.#uploadsByOwner()) {
      if (isRestoring(master.state())) break;
      const pinned = pinnedDigests(master.state(), owner);
      const ids: string[] = [];
      for (const { id, updatedAt } of uploads.filter((each) => !pinned.has(each.id))) {
        // Uploading the same files again restarts the wait.
        const key = `${id} ${updatedAt} ${owner}`;
        unused.add(key);
        if (this.#unused.has(key)) ids.push(id);
      }
      const spare = spareUploads(master.state(), owner, clock.wallMs()).flatMap(({ id }) =>
        pinned.has(id) ? id : [],
      );
      this.#remove(owner, [
        ...ids,
        ...displacedUploads(master.state(), owner, withoutIds(images, ids), spare),
      ]);
    }
    this.#unused = unused;
    this.#timer = null;
    this.start();
  }
}
