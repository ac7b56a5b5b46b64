// Installs the programs of the suites that need root. On other systems than Debian, it lists the missing ones.
import { ensureBuildKit, ensureDocker } from "../test/docker/programs.ts";
import { Inputs } from "../test/suites/inputs.ts";
import { ROOT } from "../test/suites/recorded-durations.ts";
import { pathOf, testFiles, WITHOUT_ROOT } from "../test/suites/shards.ts";
import { useNewContainerd } from "../test/support/new-containerd.ts";
import {
  ensureKubernetes,
  ensureMetricsServer,
  ensureNewRestic,
  ensurePrograms,
  ensureRclone,
  ensureRedis,
  ensureTraefik,
} from "../test/support/programs.ts";
import { ensureCollector } from "../test/system/logs/collector/build.ts";
import { ensureCeph } from "../test/system/volumes/ceph/programs.ts";

const CONTAINER_PROGRAMS = [
  "containerd",
  "runc",
  "busybox",
  "docker-registry",
  "curl",
  "ip",
  "nft",
  "conntrack",
  "iptables",
  "rsync",
  "/usr/lib/cni/bridge",
] as const;

const KUBERNETES_PROGRAMS = [...CONTAINER_PROGRAMS, "etcd", "/usr/bin/chromium"] as const;

const PROGRAMS = [
  ...KUBERNETES_PROGRAMS,
  "etcdctl",
  "wg",
  "wireguard-go",
  "tinyproxy",
  "redis-server",
  "restic",
  "dig",
  "openssl",
  "mkfs.ext4",
  "mkfs.xfs",
  "btrfs",
  "bzip2",
  "xz",
  "getfacl",
  "getfattr",
  "systemd-analyze",
  "prometheus",
  "nginx",
  "pebble",
  "pg_ctlcluster",
  "/usr/bin/chromium-headless-shell",
  "/usr/lib/python3/dist-packages/marathon",
  "mvn",
  "javac",
] as const;

async function installFromConda(): Promise<void> {
  await ensureKubernetes();
  await ensureTraefik();
  await ensureRclone();
  await ensureNewRestic();
  await ensureRedis();
}

/** Files that run at the same time would install a missing program into the same directory. */
export async function installAll(): Promise<void> {
  // apt and micromamba each allow one installation at a time.
  await Promise.all([ensurePrograms(PROGRAMS), installFromConda()]);
  await ensureDocker();
  await ensureCeph();
}

export function installForKubernetes(): Promise<unknown> {
  return Promise.all([ensurePrograms(KUBERNETES_PROGRAMS), installFromConda(), ensureMetricsServer()]);
}

/** Compiling takes minutes, so it compiles only the programs that these files use. */
export async function installFor(ids: readonly string[]): Promise<void> {
  const inputs = new Inputs(ROOT);
  // The tests of the suites themselves name every test file.
  const rootless = testFiles(WITHOUT_ROOT);
  const used = new Set(ids.flatMap((id) => (rootless.includes(id) ? [] : inputs.of(pathOf(id)))));
  await installAll();
  if (used.has("test/docker/buildkit.ts")) await ensureBuildKit();
  if (used.has("test/kubernetes/add-on-images.ts")) await ensureMetricsServer();
  if (used.has("test/system/logs/collector/build.ts")) await ensureCollector();
}

/** Exits if the installation fails. TEPUI_TEST_NO_INSTALL=1 skips it. */
export async function prepare(suite: string, install: () => Promise<unknown>): Promise<void> {
  if (process.env.TEPUI_TEST_NO_INSTALL !== "1")
    await install().catch((error: Error) => {
      process.stderr.write(`Cannot run the ${suite} tests: ${error.message}\n`);
      process.exit(1);
    });
  if (process.getuid?.() !== 0)
    process.stderr.write("Warning: not running as root. Tests that need root will fail.\n");
  else await useNewContainerd();
}
