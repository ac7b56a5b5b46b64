// Describes what a workload could leave behind on the VM, as lines that can be compared.
import type { Guest } from "./guest.ts";

const SCRIPTS = {
  cgroup: "find /sys/fs/cgroup -type d '(' -path '*tepui*' -o -path '*kube*' ')'",
  mount: "findmnt --list --noheadings --output TARGET | grep -v -e ^/run/credentials -e binfmt_misc",
  // The set has the addresses of the containers and pods on the cluster network.
  rule: `nft list tables; nft list chains | grep -i kube || true
    for family in ip ip6; do nft list table $family nat | grep '^\\s' || true; done
    nft list set ip tepui cluster | grep -Eo '[0-9.]{7,}' || true`,
  route: "ip -4 route show table all",
  link: "ls /sys/class/net",
  process: "ps --no-headers -eo cgroup:300,comm | awk '/tepui|kube|containerd-shim/ { print $1, $2 }'",
  sysctl: "sysctl --all",
};

const EXPECTED_CHANGES = [
  // The agent sets up the cluster network for its first container of any kind, and keeps it.
  /^\+ rule table ip (tepui|filter)$/,
  /^\+ route .* dev tepui-vxlan .* src /,
  /^\+ link tepui-vxlan$/,
  /^- sysctl net\.ipv4\.(ip_forward|conf\.\w+\.forwarding|conf\.all\.(accept_redirects|src_valid_mark)) /,
  /^- sysctl net\.netfilter\.nf_conntrack_tcp_be_liberal /,
  // The agent starts its helper shell and its monitors of the network with its first task, and keeps them.
  /^\+ process \S+\/tepui-agent\.service\/agent (sh|nft|ip)$/,
  // The CNI plugins leave these tables behind, and they must be empty.
  /^\+ rule table ip6? nat$/,
  // The kernel's counters.
  /^- sysctl fs\.(aio-nr|dentry-state|file-nr|inode-|quota)/,
  /^- sysctl (kernel\.(ns_last_pid|random\.|pty\.nr)|net\.netfilter\.nf_conntrack_count)/,
  // A kernel module adds sysctls. A changed value still appears as a removed line.
  /^\+ sysctl /,
];

/** The output of each script. */
export type HostState = Readonly<Record<string, readonly string[]>>;

export async function describeHost(guest: Guest): Promise<HostState> {
  const state: Record<string, readonly string[]> = {};
  for (const [kind, script] of Object.entries(SCRIPTS)) state[kind] = (await guest.run(script)).split("\n");
  return state;
}

/** Lists the lines that were removed or added unexpectedly. */
export function hostChanges(before: HostState, after: HostState): readonly string[] {
  const changes = [...onlyIn(before, after, "-"), ...onlyIn(after, before, "+")];
  return changes.filter((change) => !EXPECTED_CHANGES.some((pattern) => pattern.test(change)));
}

function onlyIn(state: HostState, other: HostState, sign: string): readonly string[] {
  return Object.entries(state).flatMap(([kind, lines]) =>
    lines
      .filter((line) => line !== "" && !other[kind]?.includes(line))
      .map((line) => `${sign} ${kind} ${line}`),
  );
}
