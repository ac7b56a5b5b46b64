// Runs a real firewalld on a lab's host, with a mount namespace and a D-Bus of its own. Nothing is installed.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { cached } from "../support/cache.ts";
import { eventually } from "../support/cluster.ts";
import { unpackDebianPackages } from "../support/debian-packages.ts";
import { IS_THOROUGH } from "../support/thorough.ts";
import { type Host, shell } from "./cluster-network.ts";

const PYTHON_MODULES = ["firewall", "nftables", "dbus", "gi"];
const PACKAGES = [
  ...["firewalld", "dbus-daemon", "libdbus-1-3", "gir1.2-glib-2.0", "libgirepository-1.0-1"],
  ...PYTHON_MODULES.map((name) => `python3-${name}`),
];

const BUS_CONFIG = `<busconfig>
  <listen>unix:path=/run/dbus/system_bus_socket</listen>
  <policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy>
</busconfig>`;

export interface Firewalld {
  /** The command prefix that runs a program in its namespaces. */
  readonly inside: readonly string[];
  stop(): void;
}

export async function startFirewalld(host: Host): Promise<Firewalld> {
  // Not in CI: the same cases, with another version.
  const root = await cached("firewalld", [PACKAGES, IS_THOROUGH], async (dir) => {
    await unpackDebianPackages(PACKAGES, dir);
    // Not in CI: firewalld 2, which dispatches packets to policies differently.
    if (IS_THOROUGH) await unpackDebianPackages(["firewalld", "python3-firewall"], dir, "trixie");
  });
  const dir = `${host.directory}-firewalld`;
  await mkdir(dir, { recursive: true });
  await writeFile(`${dir}/bus.conf`, BUS_CONFIG);
  const script = `for path in /run /var/lib /var/log; do mount --no-mtab -t tmpfs none $path; done
    mkdir /run/dbus /run/upper /run/work
    mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
    mkdir -p /etc/firewalld; mount -t tmpfs none /etc/firewalld; cp -r ${root}/etc/firewalld /etc
    export LD_LIBRARY_PATH=$(echo ${root}/lib/*-gnu ${root}/usr/lib/*-gnu | tr ' ' :)
    export GI_TYPELIB_PATH=$(echo ${root}/usr/lib/*-gnu/girepository-1.0) PYTHONPATH=${root}/usr/lib/python3/dist-packages
    { export -p; echo 'exec ${root}/usr/bin/firewall-cmd "$@"'; } > /run/firewall-cmd
    setpriv --pdeathsig KILL ${root}/usr/bin/dbus-daemon --config-file ${dir}/bus.conf --print-address &
    until [ -S /run/dbus/system_bus_socket ]; do sleep 0.1; done
    exec ${root}/usr/sbin/firewalld --nofork --nopid --log-target file --default-config ${root}/usr/lib/firewalld`;
  const child = spawn(
    "setpriv",
    ["--pdeathsig", "KILL", ...host.inside, "unshare", "--mount", "sh", "-ec", script],
    {
      env: { PATH: process.env.PATH },
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  // The bus prints its address, so the namespaces are complete.
  await once(child.stdout, "data");
  const firewalld = {
    inside: ["nsenter", `--target=${child.pid}`, "--mount", "--net"],
    stop: () => void child.kill("SIGKILL"),
  };
  await eventually("firewalld to start", () => firewallCmd(firewalld, "--state").catch(() => false));
  return firewalld;
}

export async function firewallCmd(firewalld: Firewalld, args: string): Promise<string> {
  return (await shell(firewalld, `sh /run/firewall-cmd ${args}`)).trim();
}
