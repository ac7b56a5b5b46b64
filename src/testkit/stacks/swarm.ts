// Runs the Swarm parts of the Docker framework in a simulated services process, on the framework's real store. They need no
// scheduler, so the containers of a fork continue as recorded.
import type { Entry } from "../../frameworks/docker/core/store-entries.ts";
import type { Engine } from "../../frameworks/docker/engine.ts";
import { createEventLog } from "../../frameworks/docker/events/event-log.ts";
import { DOCKER_STORE } from "../../frameworks/docker/framework.ts";
import { EngineError } from "../../frameworks/docker/http/errors.ts";
import { createImages } from "../../frameworks/docker/images/catalog.ts";
import { DockerNetworks } from "../../frameworks/docker/networks/networks.ts";
import { type OpenClaims, PublishedPorts, type Publishing } from "../../frameworks/docker/ports/ports.ts";
import { DOCKER_RECORDS, encodeEntry } from "../../frameworks/docker/records/layout.ts";
import { cachedAgents } from "../../frameworks/docker/state/agents.ts";
import { openTables } from "../../frameworks/docker/state/tables.ts";
import { ServiceContainers } from "../../frameworks/docker/swarm/containers/task-containers.ts";
import { followApps } from "../../frameworks/docker/swarm/follow-apps.ts";
import { DockerServices } from "../../frameworks/docker/swarm/services.ts";
import { DockerVolumes } from "../../frameworks/docker/volumes/volumes.ts";
import { Claims } from "../../frameworks/runtime/claims.ts";
import { fetchAgents } from "../../frameworks/runtime/master-queries.ts";
import type { LeaderTask } from "../../frameworks/runtime/runtime.ts";
import { StoreWriter } from "../../frameworks/runtime/store-writer.ts";
import { openTermClock } from "../../frameworks/runtime/term-clock.ts";
import { Store, Volumes } from "../../frameworks/sdk/index.ts";
import { PUBLISHED_PORTS_DEFAULT } from "../../frameworks/shared/definitions/published-ports.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock } from "../../kernel/ports.ts";
import { SWARM_RECOVERY_MS } from "./limits.ts";

export interface SwarmPorts
  extends Pick<Engine, "masters" | "platform" | "random" | "logger" | "namespaces" | "servicesApi"> {
  readonly clock: Clock;
  logFormat(): number;
  /** False until a stack is applied, so that the seeds of other tests keep producing the same runs. */
  isNeeded(): boolean;
}

const ignore = (): undefined => undefined;
/** Ports are allocated, but nothing listens on them. */
const PUBLISHING: Publishing = {
  forwarder: { lead: ignore, claim: async () => undefined, unclaim: ignore, set: ignore },
  allowed: PUBLISHED_PORTS_DEFAULT,
  ownPorts: async () => [],
};

export class SimulatedSwarm implements LeaderTask {
  /** Undefined unless this process is the leader, and has read the store. */
  engine: Engine | undefined;
  /** Why the latest term failed. */
  error: string | undefined;
  readonly #ports: SwarmPorts;
  #leaseVersion: number | undefined;
  #term: AbortController | undefined;

  constructor(ports: SwarmPorts) {
    this.#ports = ports;
  }

  async start(leaseVersion: number): Promise<void> {
    this.#leaseVersion = leaseVersion;
    this.startIfNeeded();
  }

  async stop(): Promise<void> {
    this.#leaseVersion = undefined;
    this.#endTerm();
  }

  startIfNeeded(): void {
    if (this.#leaseVersion === undefined || this.#term !== undefined || !this.#ports.isNeeded()) return;
    this.#term = new AbortController();
    const { signal } = this.#term;
    const fail = (error: unknown): void => {
      if (signal.aborted) return;
      this.error = errorMessage(error);
      this.#endTerm();
      this.#ports.clock.after(SWARM_RECOVERY_MS, () => this.startIfNeeded());
    };
    recover(this.#ports, this.#leaseVersion, { signal, fail }).then((engine) => {
      if (!signal.aborted) this.engine = engine;
    }, fail);
  }

  #endTerm(): void {
    this.#term?.abort();
    this.#term = undefined;
    this.engine = undefined;
  }
}

async function recover(
  ports: SwarmPorts,
  leaseVersion: number,
  term: Pick<Engine, "signal" | "fail">,
): Promise<Engine> {
  const { masters, platform, logger, namespaces } = ports;
  const store = new Store({ masters, platform, name: DOCKER_STORE });
  const writer = await StoreWriter.claim(store, leaseVersion);
  const { clock } = await openTermClock(ports.clock, store, writer);
  const { entries } = await store.list();
  term.signal.throwIfAborted();
  let writes = Promise.resolve();
  const write = (entry: Entry): Promise<void> => {
    writes = writes.then(() => writer.write([[encodeEntry(entry, ports.logFormat())]]));
    return writes.catch((error: unknown) => {
      term.fail(error);
      throw new EngineError(503, errorMessage(error));
    });
  };
  const base: Partial<Engine> = {
    ...ports,
    ...term,
    clock,
    events: createEventLog(clock),
    agents: cachedAgents(() => fetchAgents(masters, platform), clock),
    frameworkId: ignore,
    table: openTables(DOCKER_RECORDS, entries, write),
  };
  return addParts(base as Engine, (inUse) => {
    const hasNamespaces = () => namespaces.current.policies.size > 0;
    const claims = new Claims({ store, stored: entries, clock, logger, hasNamespaces, inUse });
    term.signal.addEventListener("abort", () => claims.stop());
    return claims;
  });
}

/** Omits the parts that only plain containers use. */
function addParts(engine: Engine, openClaims: OpenClaims): Engine {
  const { masters, platform } = engine;
  Object.assign(engine, {
    images: createImages(engine),
    networks: new DockerNetworks(engine),
    ports: new PublishedPorts(engine, PUBLISHING, openClaims),
    services: new DockerServices(engine),
    tasks: new ServiceContainers(engine),
    volumes: new DockerVolumes(engine, new Volumes({ masters, platform })),
  } satisfies Partial<Engine>);
  followApps(engine);
  return engine;
}
