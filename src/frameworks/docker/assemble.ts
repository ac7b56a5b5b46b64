// Builds the parts of the engine for one leadership term.

import { Volumes as NamedVolumes } from "../sdk/index.ts";
import { removeAbandonedBuilders } from "./build/builder.ts";
import type { Containers, Engine, EngineBase } from "./engine.ts";
import { monitorHealth } from "./health/monitor.ts";
import { createImages } from "./images/catalog.ts";
import { reportAttachments } from "./networks/events.ts";
import { DockerNetworks } from "./networks/networks.ts";
import { type OpenClaims, PublishedPorts, type Publishing } from "./ports/ports.ts";
import { ApiSockets, type ServeConnection } from "./socket/sockets.ts";
import { forgetDeletedNamespaces } from "./state/deleted-namespaces.ts";
import { trackAttachments } from "./streams/attachments.ts";
import { ExecRegistry } from "./streams/execs.ts";
import { ServiceContainers } from "./swarm/containers/task-containers.ts";
import { followApps } from "./swarm/follow-apps.ts";
import { DockerServices } from "./swarm/services.ts";
import { collectMirrors } from "./uploads/collect.ts";
import { DockerVolumes } from "./volumes/volumes.ts";

type Parts = Omit<Engine, keyof EngineBase>;

/**
 * The parts refer to each other through the engine, so a constructor must not use another part. A part stops when
 * `engine.signal` is aborted.
 */
export function assemble(
  base: EngineBase,
  publishing: Publishing,
  containersOf: (engine: Engine) => Containers,
  openClaims: OpenClaims,
  serveSocket: ServeConnection,
): Engine {
  const engine = { ...base } as Engine;
  Object.assign(engine, {
    attachments: trackAttachments(engine),
    containers: containersOf(engine),
    execs: new ExecRegistry(engine),
    images: createImages(engine),
    networks: new DockerNetworks(engine),
    ports: new PublishedPorts(engine, publishing, openClaims),
    services: new DockerServices(engine),
    tasks: new ServiceContainers(engine),
    volumes: new DockerVolumes(engine, new NamedVolumes({ masters: base.masters, platform: base.platform })),
  } satisfies Partial<Parts>);
  // Background work that uses other parts starts here.
  engine.containers.watch((before, after) => reportAttachments(engine, before, after));
  monitorHealth(engine);
  removeAbandonedBuilders(engine);
  followApps(engine);
  collectMirrors(engine);
  forgetDeletedNamespaces(engine);
  new ApiSockets(engine, serveSocket).start();
  return engine;
}
