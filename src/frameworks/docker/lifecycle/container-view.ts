// The containers as the store has them. Clients never see a change that a failover could undo.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { ContainerIndex } from "../core/container-index.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Container } from "../model.ts";

export type Watcher = (before: Container | undefined, after: Container | undefined) => void;

export class ContainerView {
  readonly #index = new ContainerIndex<Container>();
  readonly #watchers = new Set<Watcher>();
  readonly #logger: Logger;

  constructor(containers: readonly Container[], logger: Logger) {
    for (const container of containers) this.#index.set(container);
    this.#logger = logger;
  }

  all(): readonly Container[] {
    return [...this.#index.all()];
  }

  list(namespace: string): readonly Container[] {
    return this.#index.list(namespace).filter(isVisible);
  }

  get(id: string): Container | undefined {
    return this.#index.get(id);
  }

  find(namespace: string, reference: string): Container {
    const byId = this.#index.get(reference);
    const exact =
      byId?.namespace === namespace ? byId : this.#index.named(namespace, reference.replace(/^\//, ""));
    if (exact !== undefined && isVisible(exact)) return exact;
    const isPrefix = /^[0-9a-f]{1,63}$/.test(reference);
    const [match, other] = isPrefix ? this.list(namespace).filter(({ id }) => id.startsWith(reference)) : [];
    if (other !== undefined) throw invalid(`multiple IDs found with provided prefix: ${reference}`);
    if (match === undefined) throw new EngineError(404, `No such container: ${reference}`);
    return match;
  }

  watch(watcher: Watcher): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  apply(before: Container | undefined, after: Container | undefined): void {
    if (after !== undefined) this.#index.set(after);
    else if (before !== undefined) this.#index.delete(before);
    for (const watcher of [...this.#watchers]) {
      try {
        watcher(before, after);
      } catch (error) {
        this.#logger.error("failed to handle a change of a container", { error: errorMessage(error) });
      }
    }
  }
}

function isVisible({ definition }: Container): boolean {
  return definition.isInternal !== true;
}
