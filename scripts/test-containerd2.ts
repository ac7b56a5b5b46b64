// `npm run test:containerd2`: runs the container tests with the containerd, runc and CNI plugins of a newer Debian
// release (TEPUI_TEST_DEBIAN_SUITE, default forky). The installed versions are not changed. Arguments go to vitest.
import { execFileSync } from "node:child_process";
import { existsSync, globSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { DEFAULT_CONTAINERD_ADDRESS } from "../src/agents/runtimes/containerd/default-paths.ts";
import { assertDefined } from "../src/kernel/assert.ts";
import { unpackDebianPackages } from "../test/support/debian-packages.ts";
import { ensurePrograms } from "../test/support/programs.ts";
import { runVitest } from "./vitest.ts";

const SUITE = process.env.TEPUI_TEST_DEBIAN_SUITE ?? "forky";
const PACKAGES = ["containerd", "runc", "containernetworking-plugins", "libc6", "libseccomp2"];
const ROOT = join(import.meta.dirname, "..", "node_modules", ".cache", "debian", SUITE);

/** runc needs a newer libc. A wrapper script cannot provide it, because runc executes /proc/self/exe. */
function linkToUnpackedLibraries(program: string): void {
  const loader = assertDefined(globSync(`${ROOT}/usr/lib/*/ld-linux*`)[0], "the dynamic loader");
  execFileSync("patchelf", ["--set-interpreter", loader, "--set-rpath", dirname(loader), program]);
}

await ensurePrograms(["patchelf", "busybox", "docker-registry", "ip", "iptables", "nft", "openssl"]);
rmSync(ROOT, { recursive: true, force: true });
const files = await unpackDebianPackages(PACKAGES, ROOT, SUITE);
process.stdout.write(`Testing with ${files.join(", ")}\n`);
linkToUnpackedLibraries(assertDefined(globSync(`${ROOT}/usr/*bin/runc`)[0], "runc"));
if (existsSync(DEFAULT_CONTAINERD_ADDRESS))
  process.stderr.write(
    "Warning: the tests in test/system/containers use the containerd that is already running.\n",
  );
process.env.PATH = `${ROOT}/usr/bin:${ROOT}/usr/sbin:${process.env.PATH}`;
process.env.TEPUI_TEST_CNI_PLUGINS = `${ROOT}/usr/lib/cni`;
const args = process.argv.slice(2);
runVitest(["system*"], args.length > 0 ? args : ["test/system/runtimes", "test/system/containers"]);
