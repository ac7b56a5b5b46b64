// The role, the default network and the default time limit of a job in a namespace.

import { defaultTimeLimit } from "../../../contract/auth/namespaces.ts";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import {
  confinedRole,
  defaultNetworkOf,
  type Namespaces,
  namespaceOf,
  withBoundUser,
} from "../../shared/definitions/namespaces.ts";
import type { RunSpec } from "./types.ts";

/** Returns the same object if it already has a permitted role and needs no default network or user. */
export function confinedRunSpec(id: string, given: RunSpec, namespaces: Namespaces): RunSpec {
  const path = pathOfJob(id);
  const run = withBoundUser(path, given, namespaces);
  const { role: previous = "*", networks, docker, ucr } = run;
  const role = confinedRole(path, previous, namespaces);
  const needsNetwork =
    networks.length === 0 && (docker ?? ucr) !== undefined && namespaceOf(path, namespaces) !== undefined;
  if (role === previous && !needsNetwork) return run;
  return { ...run, role, networks: needsNetwork ? [defaultNetworkOf(namespaces)] : networks };
}

/** The masters would add the limit at the launch, but the queue needs it earlier, for backfill. */
export function withDefaultTimeLimit(id: string, run: RunSpec, namespaces: Namespaces): RunSpec {
  const seconds = defaultTimeLimit(namespaces.policies.get(namespaceOf(pathOfJob(id), namespaces) ?? ""));
  return run.timeLimitSeconds !== undefined || seconds === undefined
    ? run
    : { ...run, timeLimitSeconds: seconds };
}
