// A secured cluster of three machines without a route out, with Kubernetes' programs on every PATH and a namespace whose policy
// allows a Kubernetes. The user is a developer of that namespace.
import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import type { Environment } from "../machines/machine.ts";
import { type SetupCluster, type SetupClusterOptions, startSetupCluster } from "../machines/setup-cluster.ts";
import { ensureKubernetes } from "../support/programs.ts";

const RULES = ["privileged", "root=all", "plain-processes", "host-network", "host-mounts=/"];
/** The flags of `tepui namespace create` that allow a Kubernetes. */
export const KUBERNETES_RULES = RULES.map((rule) => `--allow ${rule}`).join(" ");

/** The test registry serves the pause image under this name. */
export const CREATE = "tepui kubernetes create dev --pause-image docker.io/library/pause";

const SYSCTLS = [
  "vm/overcommit_memory",
  "vm/panic_on_oom",
  "kernel/panic",
  "kernel/panic_on_oops",
  "kernel/keys/root_maxkeys",
  "net/netfilter/nf_conntrack_max",
  "net/ipv4/conf/all/route_localnet",
];
/**
 * A script that prints what a node could leave behind. iptables never deletes its tables, so only their rules count. The mounts
 * that a machine inherits can belong to other tests.
 */
export const HOST_STATE = `
cut -d ' ' -f 5 /proc/self/mountinfo | grep -vxFf /run/mounts-at-boot | grep -v '//deleted$' | sort
ip route; ip rule | sed 's/fwmark [^ ]*/fwmark/'; ip -brief link | cut -d ' ' -f 1
nft list tables | grep -Ev ' ip6? (filter|nat)$' | sort
(iptables-save; ip6tables-save) | grep -e '^-A' | sort
ps -e -o args= | grep -E '[k]ube|[c]oredns|[c]ontainerd-shim' || true
cd /proc/sys; grep . ${SYSCTLS.join(" ")}`;

export interface KubernetesSite extends SetupCluster {
  readonly developer: Environment;
  /** Runs a script on the workstation as the developer, and returns its standard output. */
  run(script: string): Promise<string>;
}

export async function startKubernetesSite(options: SetupClusterOptions = {}): Promise<KubernetesSite> {
  const programs = await ensureKubernetes();
  const cluster = await startSetupCluster(options);
  for (const path of programs) await symlink(path, join(cluster.directory, "bin", basename(path)));
  await cluster.workstation.run(`tepui namespace create platform ${KUBERNETES_RULES}`, {
    env: cluster.admin,
  });
  const developer = await cluster.member("kim", "platform", "developer");
  const run = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: developer });
  return { ...cluster, developer, run };
}
