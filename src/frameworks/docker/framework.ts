// Plugs the Docker framework into the framework runtime.
import type { Logger } from "../../kernel/ports.ts";
import { fetchAgents } from "../runtime/master-queries.ts";
import { Outbox } from "../runtime/outbox.ts";
import type { BuiltInFramework } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import type { StoreWrite } from "../runtime/store-writer.ts";
import { connectToAgents } from "../sdk/agent/connect.ts";
import type { KeyStore } from "../sdk/index.ts";
import type { Platform } from "../sdk/platform.ts";
import type { NamespaceCache } from "../services/store/namespace-cache.ts";
import { assemble } from "./assemble.ts";
import type { Containers, Engine } from "./engine.ts";
import { createEventLog } from "./events/event-log.ts";
import type { Publishing } from "./ports/ports.ts";
import { cachedAgents } from "./state/agents.ts";
import { openTables } from "./state/tables.ts";

export const DOCKER_STORE = "docker";
const FRAMEWORK_NAME = "docker";

export interface DockerFrameworkOptions {
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  readonly masters: readonly string[];
  readonly platform: Platform;
  readonly logger: Logger;
  readonly namespaces: NamespaceCache;
  readonly publishing: Publishing;
}

export function dockerFramework(options: DockerFrameworkOptions): BuiltInFramework<StoreWrite, Engine> {
  const { store, masters, platform, logger, namespaces } = options;
  const agentClient = connectToAgents({ masters, platform });
  return {
    store,
    scheduler: { ...options.scheduler, name: FRAMEWORK_NAME },
    encode: (write) => write,
    async recover(stored, { clock, random, persist }) {
      await namespaces.ready;
      const term = new AbortController();
      const outbox = new Outbox<StoreWrite, never>({ persist, send: () => undefined });
      const engine = assemble(
        {
          ...{ masters, platform, clock, random, logger, namespaces, agentClient },
          events: createEventLog(clock),
          agents: cachedAgents(() => fetchAgents(masters, platform), clock),
          signal: term.signal,
          frameworkId: () => undefined,
          table: openTables(stored, (write) => outbox.add({ entries: [write], actions: [] })),
        },
        options.publishing,
        () => ({ all: () => [], watch: () => () => undefined }) as unknown as Containers,
      );
      return { core: engine, roles: ["*"], handle: async () => undefined, stop: () => term.abort() };
    },
  };
}
