// Packs the staged files as a tarball and as a .deb. Both run the same shell functions when they are installed.
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Architecture } from "./node-binary.ts";
import { MANIFEST, run, write } from "./project.ts";

const MAINTAINER_SCRIPTS = {
  // $2 is the previous version.
  postinst: 'if [ "$1" = configure ]; then after_install "$2"; fi',
  prerm: 'if [ "$1" = remove ]; then stop_units; fi',
  postrm: "case $1 in\nremove) after_removal ;;\npurge) remove_unit_links; after_removal ;;\nesac",
};

function source(name: string): string {
  return readFileSync(join(import.meta.dirname, name), "utf8");
}

function writeScript(path: string, body: string): void {
  write(path, `#!/bin/sh\nset -e\n${source("hooks.sh")}\n${body}\n`, 0o755);
}

/** @returns the path of the archive */
export function buildTarball(tree: string, architecture: Architecture, out: string): string {
  const file = join(out, `tepui-${MANIFEST.version}-linux-${architecture}.tar.gz`);
  // The installed copy uninstalls Tepui after the archive is gone.
  const scripts = [join(tree, "install.sh"), join(tree, "usr/lib/tepui/install.sh")];
  for (const script of scripts) writeScript(script, source("install.sh"));
  run("tar", ["--owner=0", "--group=0", "-I", "gzip -1", "-cf", file, "-C", dirname(tree), basename(tree)]);
  for (const script of scripts) rmSync(script);
  return file;
}

/** @returns the path of the package */
export function buildDeb(tree: string, architecture: Architecture, out: string): string {
  const file = join(out, `tepui_${MANIFEST.version}_${architecture}.deb`);
  const kibibytes = Number.parseInt(execFileSync("du", ["-sk", tree], { encoding: "utf8" }), 10);
  write(join(tree, "DEBIAN/control"), controlFile(architecture, kibibytes));
  for (const [name, body] of Object.entries(MAINTAINER_SCRIPTS))
    writeScript(join(tree, "DEBIAN", name), body);
  run("dpkg-deb", ["--root-owner-group", "-Zzstd", "-z3", "--build", tree, file]);
  return file;
}

/** Docker's containerd.io conflicts with containerd and runc, so neither may be required. containerd depends on runc. */
function controlFile(architecture: Architecture, kibibytes: number): string {
  return `Package: tepui
Version: ${MANIFEST.version.replace("-", "~")}
Architecture: ${architecture}
Maintainer: The Tepui authors
Section: admin
Priority: optional
Installed-Size: ${kibibytes}
Depends: libc6 (>= 2.28), libstdc++6, libgcc-s1, libatomic1, systemd | systemd-standalone-sysusers | systemd-sysusers
Recommends: containerd.io | containerd, containernetworking-plugins, iptables, nftables, conntrack, iproute2, rsync, wireguard-tools, wireguard-go, restic, attr, tini, ca-certificates
Description: cluster manager with the Mesos v1 APIs
 ${MANIFEST.description}.
`;
}
