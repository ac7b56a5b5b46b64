// Maps each list query to its builder, shares builds between concurrent clients, and expires the builders' caches.
import type { Chunks } from "../../contract/codec/composer.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { ReadView } from "../../state/checkpoint/read-view.ts";
import type { BaseContext } from "../base-context.ts";
import { LegacyState } from "../endpoints/legacy/state.ts";
import { StateSummary } from "../endpoints/legacy/state-summary.ts";
import type { Format } from "../http/formats.ts";
import { PAGE_CACHE_TTL_MS } from "../limits.ts";
import type { OwnMasterInfo } from "../types.ts";
import {
  BuildQueue,
  type BuildResult,
  type Steps,
  type TimeSlicing,
  type WatchedState,
} from "./build-queue.ts";
import { OperatorLists } from "./operator-lists.ts";
import type { ListQuery } from "./queries.ts";
import { buildRolesResponse } from "./roles.ts";
import { tasksPage } from "./tasks-page.ts";

export interface ListsOptions extends Pick<BaseContext, "clock" | "advertised" | "startedAt" | "flags"> {
  readonly master: WatchedState;
  readonly slicing?: TimeSlicing;
  /** Returns the leader's details. Absent or null if this master is the leader. */
  leaderInfo?(): OwnMasterInfo["advertised"] | null;
}

interface Cache {
  clear(): void;
}

export class Lists {
  readonly #options: ListsOptions;
  readonly #builds: BuildQueue;
  readonly #messages: Readonly<Record<Format, OperatorLists>> = {
    json: new OperatorLists("json"),
    protobuf: new OperatorLists("protobuf"),
  };
  readonly #legacy: LegacyState;
  readonly #summary = new StateSummary();
  /** The expiry timer of each cache. */
  readonly #expiryTimers = new Map<Cache, Timer>();

  constructor(options: ListsOptions) {
    this.#options = options;
    this.#builds = new BuildQueue(options);
    this.#legacy = new LegacyState(options);
  }

  /** @returns the same promise for all clients that share a build; it resolves to null if the build is aborted */
  query(query: ListQuery): Promise<BuildResult<Chunks> | null> {
    return this.#builds.request(JSON.stringify(query), this.#builderOf(query));
  }

  /** Aborts all builds and clears the caches. */
  close(): void {
    this.#builds.abort();
    for (const [cache, timer] of this.#expiryTimers) {
      timer.cancel();
      cache.clear();
    }
    this.#expiryTimers.clear();
  }

  #builderOf(query: ListQuery): (readView: ReadView) => Steps<Chunks> {
    switch (query.kind) {
      case "message": {
        const lists = this.#touch(this.#messages[query.format]);
        return (readView) => lists[query.name](readView);
      }
      case "state": {
        const legacy = this.#touch(this.#legacy);
        return (readView) => legacy.build(readView);
      }
      case "slaves":
      case "frameworks": {
        const legacy = this.#touch(this.#legacy);
        return (readView) => legacy[query.kind](readView, query.id);
      }
      case "agent-totals": {
        const legacy = this.#touch(this.#legacy);
        return (readView) => legacy.agentTotals(readView);
      }
      case "summary": {
        const summary = this.#touch(this.#summary);
        const { host } = this.#options.advertised();
        return (readView) => summary.build(readView, host);
      }
      case "tasks":
        return (readView) => tasksPage(readView, query.page);
      case "roles":
        return (readView) => buildRolesResponse(readView, query.form);
    }
  }

  #touch<C extends Cache>(cache: C): C {
    this.#expiryTimers.get(cache)?.cancel();
    const expire = (): void => {
      this.#expiryTimers.delete(cache);
      cache.clear();
    };
    this.#expiryTimers.set(cache, this.#options.clock.after(PAGE_CACHE_TTL_MS, expire));
    return cache;
  }
}
