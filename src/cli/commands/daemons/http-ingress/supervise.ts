// The process beside each Traefik of the HTTP ingress, which `tepui ingress --http` deploys.

import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import {
  MACHINE_PROBE_INTERVAL_MS,
  MACHINE_PROBES_PER_SECOND_MAX,
  PROXY_SYNC_MS,
} from "../../../../frameworks/services/ingress/http/limits.ts";
import { SYNC_PATH, type SyncResponse } from "../../../../frameworks/services/ingress/http/protocol.ts";
import { INGRESS_DISCOVERY_MS, INGRESS_POLL_MS } from "../../../../frameworks/services/ingress/limits.ts";
import { AccessLog } from "../../../../frameworks/services/ingress/traefik/access-log.ts";
import { createConnectionGate } from "../../../../frameworks/services/ingress/traefik/connection-gate.ts";
import {
  abortConnections,
  MachineProbes,
  responds,
} from "../../../../frameworks/services/ingress/traefik/machine-probes.ts";
import {
  KEY_VARIABLE,
  TRUSTED_PROXIES_VARIABLE,
} from "../../../../frameworks/services/ingress/traefik/pod.ts";
import { TraefikSupervisor } from "../../../../frameworks/services/ingress/traefik/supervisor.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import type { Logger } from "../../../../kernel/ports.ts";
import { createServicesClient } from "../../../client/services.ts";
import type { ServiceFlags } from "../../../flags/client-settings.ts";
import { untilStopped } from "../../../stop-signal.ts";

const STDOUT = 1;

export async function superviseTraefik(flags: ServiceFlags, logger: Logger): Promise<never> {
  const {
    [KEY_VARIABLE]: key,
    MESOS_TASK_ID: taskId = "",
    ENDPOINT_SUPERVISOR,
    ENDPOINT_ADMIN,
  } = process.env;
  if (!key) throw new Error(`${KEY_VARIABLE} is not set; deploy the HTTP ingress with tepui ingress --http`);
  const probes = new MachineProbes({ responds, abort: abortConnections, logger });
  const ports = { port: Number(ENDPOINT_SUPERVISOR), adminPort: Number(ENDPOINT_ADMIN) };
  const gate = createConnectionGate(ports.port, logger);
  const trustedProxies = process.env[TRUSTED_PROXIES_VARIABLE]?.split(",") ?? [];
  // Unlike process.stdout, it throws for only the batch that meets a full disk.
  const accessLog = new AccessLog(trustedProxies, (lines) => writeFileSync(STDOUT, lines));
  const supervisor = new TraefikSupervisor({
    key,
    taskId,
    ...ports,
    probes,
    gate,
    trustedProxies,
    accessLog,
  });
  await supervisor.listen();
  void untilStopped()
    .then(() => supervisor.stop())
    .then(() => process.exit());
  void keepProbing(probes, supervisor);
  for (;;) {
    try {
      const client = await createServicesClient(flags, undefined, INGRESS_DISCOVERY_MS);
      for (; ; await sleep(PROXY_SYNC_MS))
        supervisor.accept(await client.send<SyncResponse>("POST", SYNC_PATH, await supervisor.report()));
    } catch (error) {
      // Traefik keeps its routes, and the services report that they are outdated.
      logger.warn("ingress.no-services", { error: errorMessage(error) });
      await sleep(INGRESS_POLL_MS);
    }
  }
}

async function keepProbing(probes: MachineProbes, supervisor: TraefikSupervisor): Promise<void> {
  for (;;) {
    const machines = supervisor.routes?.machines ?? {};
    void probes.probe(machines);
    const spreadMs = (1_000 * Object.keys(machines).length) / MACHINE_PROBES_PER_SECOND_MAX;
    await sleep(Math.max(MACHINE_PROBE_INTERVAL_MS, spreadMs));
  }
}
