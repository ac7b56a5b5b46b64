// The role and the default network of a job in a namespace.
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import {
  confinedRole,
  defaultNetworkOf,
  type Namespaces,
  namespaceOf,
} from "../../shared/definitions/namespaces.ts";
import type { RunSpec } from "./types.ts";

/** Returns the same object if it already has a permitted role and needs no default network. */
export function confinedRunSpec(id: string, run: RunSpec, namespaces: Namespaces): RunSpec {
  const path = pathOfJob(id);
  const { role: previous = "*", networks, docker, ucr } = run;
  const role = confinedRole(path, previous, namespaces);
  const needsNetwork =
    networks.length === 0 && (docker ?? ucr) !== undefined && namespaceOf(path, namespaces) !== undefined;
  if (role === previous && !needsNetwork) return run;
  return { ...run, role, networks: needsNetwork ? [defaultNetworkOf(namespaces)] : networks };
}
