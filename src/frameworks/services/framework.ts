// Plugs the services core into the framework runtime, and runs health checks during each term.
import type { Tracer } from "../../kernel/ports.ts";
import type { BuiltInFramework } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import type { KeyStore } from "../sdk/index.ts";
import type { Ask } from "./checks/ask.ts";
import { Checker } from "./checks/checker.ts";
import { type Kept, keyOf } from "./core/kept.ts";
import { startServices } from "./core/start.ts";
import { readEntries, textOf } from "./keeper/entries.ts";
import type { Secrets } from "./keeper/secrets.ts";
import type { PlaceInstance, Services } from "./parts.ts";

/** Mesos-DNS and load balancers look for this name. */
const FRAMEWORK_NAME = "marathon";

export interface ServicesFrameworkOptions {
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  readonly logger: Tracer;
  readonly place: PlaceInstance;
  readonly secrets: Pick<Secrets, "find" | "known">;
  /** Sends one probe of a health or readiness check. */
  readonly probeTask: Ask;
  /** Reservations must name the principal. Undefined if authentication is off. */
  readonly fetchPrincipal: () => Promise<string | undefined>;
}

export function servicesFramework(options: ServicesFrameworkOptions): BuiltInFramework<Kept, Services> {
  const { store, logger, place, secrets, probeTask } = options;
  return {
    store,
    scheduler: { ...options.scheduler, name: FRAMEWORK_NAME },
    encode: (entry) => [keyOf(entry), textOf(entry)],
    async recover(stored, ports) {
      const [principal] = await Promise.all([options.fetchPrincipal(), secrets.known]);
      const services = startServices(
        { ...ports, place, secret: secrets.find, ...(principal === undefined ? {} : { principal }) },
        readEntries(stored),
      );
      const checker = new Checker({
        services,
        clock: ports.clock,
        random: ports.random,
        ask: probeTask,
        logger,
        tell: (result) => void services.take(result).catch(() => undefined),
      });
      const roles = [...services.state().wanted.specs.values()].map(({ definition }) => definition.role);
      return {
        core: services,
        roles: [...new Set(["*", ...roles])],
        take: (input) => services.take(input),
        stop(cause) {
          checker.stop();
          services.stop(cause);
        },
      };
    },
  };
}
