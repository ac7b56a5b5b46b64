// A machine on which packages can be installed: it has its own /usr and package database, no Node and no Tepui.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { Machine } from "./machine.ts";

const INSTALLED = ["libc6", "libstdc++6", "libgcc-s1", "libatomic1", "systemd"];

/** The machine has the address 10.0.0.1 and no route out. */
export async function bootInstallTarget(directory: string): Promise<Machine> {
  const machine = await Machine.boot({
    hostname: "target",
    address: "10.0.0.1",
    directory,
    network: ["unshare", "--net"],
    nameserver: "127.0.0.53",
    env: { PATH: "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", LANG: "C.UTF-8" },
  });
  await machine.run(`set -e
    mkdir usr usr-work
    mount -t overlay overlay -o "lowerdir=/usr,upperdir=$PWD/usr,workdir=$PWD/usr-work" /usr
    mount -t tmpfs tmpfs /var/log
    rm -f /usr/bin/node /usr/local/bin/{node,tepui} /etc/dpkg/dpkg.cfg.d/*
    mkdir -p /run/systemd/system /var/lib/dpkg/{info,updates}
    touch /var/lib/dpkg/info/{${INSTALLED.join(",")}}.list
    ip link set lo up
    ip address add 10.0.0.1/32 dev lo`);
  const stanzas = INSTALLED.map((name) => packageStanza(name, "Status: install ok installed"));
  await machine.write("/var/lib/dpkg/status", stanzas.join(""));
  await machine.write(
    "/usr/local/sbin/systemctl",
    await readFile(join(import.meta.dirname, "systemctl.sh"), "utf8"),
    0o755,
  );
  return machine;
}

/** An entry of dpkg's status file or of a repository's index. */
export function packageStanza(name: string, fields: string): string {
  return `Package: ${name}\nVersion: 99\nArchitecture: all\nMaintainer: none\nDescription: none\n${fields}\n\n`;
}
