// Starts a node without Tepui on a machine, in the namespaces that a node executor has.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { removeCgroups } from "../../../src/agents/runtimes/cgroups/cgroups.ts";
import { createDelegation, planDelegation } from "../../../src/agents/runtimes/cgroups/delegation.ts";
import type { Machine } from "../../../test/machines/machine.ts";
import type { Site } from "../../../test/machines/site.ts";

const CGROUP_MOUNT = "/sys/fs/cgroup";
const IS_V2 = existsSync(join(CGROUP_MOUNT, "cgroup.controllers"));

export interface PlainNode {
  readonly name: string;
  readonly address: string;
  readonly cgroup: string;
  /** Holds a node's certificates. */
  readonly pkiDir: string;
  /** `host:port`. */
  readonly apiServer: string;
}

export function startPlainNode(
  site: Site,
  machine: Machine,
  options: Pick<PlainNode, "pkiDir" | "apiServer">,
): void {
  const delegation = delegationOf(site, machine);
  createDelegation(delegation, undefined);
  const node: PlainNode = {
    ...options,
    name: machine.hostname,
    address: machine.address,
    cgroup: delegation.path,
  };
  const enter = IS_V2 ? `echo $BASHPID > ${CGROUP_MOUNT}${node.cgroup}/cgroup.procs; set -- --cgroup; ` : "";
  const program = `'${process.execPath}' '${join(import.meta.dirname, "main.ts")}'`;
  // The shell remains as the parent, whose mount namespace `prepareMounts` compares with its own.
  const script = `(${enter}exec unshare "$@" --mount --propagation slave ${program}); exit`;
  machine.start("node", ["bash", "-c", script], { env: { NODE: JSON.stringify(node) } });
}

/** The machines must be powered off. */
export function removePlainNodeCgroups(site: Site): Promise<void> {
  return removeCgroups(
    site.servers.flatMap((machine) => delegationOf(site, machine).cgroups.map(({ dir }) => dir)),
  );
}

function delegationOf({ name }: Site, { hostname }: Machine) {
  const path = `${name}-${hostname}`;
  return planDelegation(IS_V2 ? [{ base: CGROUP_MOUNT, dir: join(CGROUP_MOUNT, path) }] : [], path);
}
