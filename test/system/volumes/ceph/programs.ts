// Ceph's programs and qemu-storage-daemon, from Debian's packages. They are unpacked and not installed, so that the machine
// gets no services, users or udev rules.
import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { cached } from "../../../support/cache.ts";
import { unpackDebianPackages } from "../../../support/debian-packages.ts";

const PACKAGES = [
  "ceph-base",
  "ceph-common",
  "ceph-mon",
  "ceph-osd",
  "qemu-block-extra",
  "qemu-system-common",
];
const PROGRAMS = [
  "ceph",
  "ceph-authtool",
  "ceph-mon",
  "ceph-osd",
  "monmaptool",
  "qemu-storage-daemon",
  "rbd",
];

/** Returns a directory for the PATH. It needs Python. */
export async function ensureCeph(): Promise<string> {
  const directory = await cached("ceph", [PACKAGES, PROGRAMS], async (to) => {
    const root = join(to, "root");
    await unpackDebianPackages(PACKAGES, root);
    const libraries = await missingLibraries();
    if (libraries.length > 0) await unpackDebianPackages(libraries, root);
    await mkdir(join(to, "bin"));
    for (const name of PROGRAMS)
      await writeFile(join(to, "bin", name), launcher(root, name), { mode: 0o755 });
  });
  return join(directory, "bin");
}

async function missingLibraries(): Promise<readonly string[]> {
  const args = ["install", "--simulate", "--no-install-recommends", ...PACKAGES];
  const { stdout } = await promisify(execFile)("apt-get", args);
  // The line of an upgrade has the installed version in brackets.
  return stdout.match(/(?<=^Inst )(lib|python3-)\S+(?= \()/gm) ?? [];
}

function launcher(root: string, name: string): string {
  const lib = dirname(globSync(`${root}/usr/lib/*/rados-classes`)[0] ?? "");
  const plugins = `--plugin-dir ${lib}/ceph --erasure-code-dir ${lib}/ceph/erasure-code --osd-class-dir ${lib}/rados-classes`;
  return `#!/bin/sh
export LD_LIBRARY_PATH=${lib}:${lib}/ceph:${lib.replace(`${root}/usr`, root)} QEMU_MODULE_DIR=${lib}/qemu
export PYTHONPATH=${root}/usr/lib/python3/dist-packages
exec ${root}/usr/bin/${name} ${/^ceph-(mon|osd)$/.test(name) ? plugins : ""} "$@"
`;
}
