// Stand-ins for the images that Tepui itself deploys.
import { ensureMetricsServer, ensureTraefik } from "../support/programs.ts";
import type { StandIn } from "./stand-in.ts";

export async function traefikStandIn(): Promise<StandIn> {
  const entrypoint = '#!/bin/sh\ncase $1 in -*) exec traefik "$@" ;; esac\nexec "$@"';
  return {
    image: "docker.io/library/traefik:v3.8.3",
    programs: { traefik: await ensureTraefik(), "entrypoint.sh": entrypoint },
  };
}

/** The first call on a machine compiles metrics-server, which takes minutes. */
export async function metricsServerStandIn(): Promise<StandIn> {
  return {
    image: "registry.k8s.io/metrics-server/metrics-server:v0.9.2",
    programs: { "metrics-server": await ensureMetricsServer() },
  };
}
