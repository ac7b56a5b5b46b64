// Puts the containerd, runc and CNI plugins of a newer Debian release on the PATH of the system tests, without changing the
// installed ones. The machines of test/machines have their own PATH, so the tests also cover the installed containerd.
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { dirname } from "node:path";
import { assertDefined } from "../../src/kernel/assert.ts";
import { cached } from "./cache.ts";
import { unpackDebianPackages } from "./debian-packages.ts";
import { ensurePrograms } from "./programs.ts";

const SUITE = process.env.TEPUI_TEST_DEBIAN_SUITE ?? "forky";
const PACKAGES = ["containerd", "runc", "containernetworking-plugins", "libc6", "libseccomp2"];

/** Does nothing if TEPUI_TEST_DEBIAN_SUITE is empty, or on another system than Debian. */
export async function useNewContainerd(): Promise<void> {
  if (SUITE === "" || globSync("/usr/share/keyrings/debian-archive-keyring.gpg").length === 0) return;
  const root = await cached("containerd", [SUITE, PACKAGES], unpack);
  process.env.PATH = `${root}/usr/bin:${root}/usr/sbin:${process.env.PATH}`;
  process.env.TEPUI_TEST_CNI_PLUGINS = `${root}/usr/lib/cni`;
}

/** runc needs a newer libc. A wrapper script cannot provide it, because runc executes /proc/self/exe. */
async function unpack(root: string): Promise<void> {
  await ensurePrograms(["patchelf"]);
  await unpackDebianPackages(PACKAGES, root, SUITE);
  const loader = assertDefined(globSync(`${root}/usr/lib/*/ld-linux*`)[0], "the dynamic loader");
  const runc = assertDefined(globSync(`${root}/usr/*bin/runc`)[0], "runc");
  execFileSync("patchelf", ["--set-interpreter", loader, "--set-rpath", dirname(loader), runc]);
}
