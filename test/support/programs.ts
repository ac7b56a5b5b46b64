// Installs the programs that tests and benchmarks need. A program counts wherever it came from: Docker's `containerd.io` package
// provides containerd and runc, and installing Debian's packages of those names would remove Docker.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { DEFAULT_PATH, findProgram } from "../../src/agents/runtimes/programs.ts";
import { cacheDirectory, cached } from "./cache.ts";
import { withLock } from "./locks.ts";

const run = promisify(execFile);

/** A program's name, or the absolute path of a file, and the Debian package that provides it. */
const PACKAGES = {
  btrfs: "btrfs-progs",
  buildah: "buildah",
  busybox: "busybox-static",
  bzip2: "bzip2",
  conntrack: "conntrack",
  containerd: "containerd",
  "docker-registry": "docker-registry",
  curl: "curl",
  "django-admin": "python3-django",
  dig: "bind9-dnsutils",
  etcd: "etcd-server",
  etcdctl: "etcd-client",
  fsfreeze: "util-linux",
  getfacl: "acl",
  getfattr: "attr",
  gunicorn: "gunicorn",
  haproxy: "haproxy",
  ip: "iproute2",
  iperf3: "iperf3",
  iptables: "iptables",
  javac: "default-jdk-headless",
  "mkfs.ext4": "e2fsprogs",
  "mkfs.xfs": "xfsprogs",
  make: "make",
  mmdebstrap: "mmdebstrap",
  mount: "mount",
  munged: "munge",
  "musl-gcc": "musl-tools",
  mvn: "maven",
  nft: "nftables",
  nginx: "nginx",
  openssl: "openssl",
  patchelf: "patchelf",
  patroni: "patroni",
  pebble: "pebble",
  perl: "perl-base",
  pg_ctlcluster: "postgresql",
  prometheus: "prometheus",
  python3: "python3-venv",
  "qemu-img": "qemu-utils",
  "qemu-system-x86_64": "qemu-system-x86",
  "redis-server": "redis-server",
  rsync: "rsync",
  rsyslogd: "rsyslog",
  restic: "restic",
  runc: "runc",
  sbatch: "slurm-client",
  shellcheck: "shellcheck",
  slurmctld: "slurmctld",
  slurmd: "slurmd",
  "tini-static": "tini",
  tinyproxy: "tinyproxy-bin",
  wg: "wireguard-tools",
  "wireguard-go": "wireguard-go",
  xorrisofs: "xorriso",
  "systemd-analyze": "systemd",
  xz: "xz-utils",
  "/usr/bin/chromium": "chromium",
  "/usr/bin/chromium-headless-shell": "chromium-headless-shell",
  "/usr/lib/cni/bridge": "containernetworking-plugins",
  "/usr/lib/jvm/java-17-openjdk-amd64/bin/java": "openjdk-17-jre-headless",
  "/usr/lib/python3/dist-packages/etcd": "python3-etcd",
  "/usr/lib/python3/dist-packages/marathon": "python3-marathon",
  "/var/lib/dpkg/info/rsyslog-gnutls.list": "rsyslog-gnutls",
} as const;

export type Program = keyof typeof PACKAGES;

/** Packages that enable a systemd unit. Tests start their own servers, and the host must not get open ports from them. */
const UNITS: Readonly<Record<string, string>> = {
  containerd: "containerd",
  "docker-registry": "docker-registry",
  "etcd-server": "etcd",
  haproxy: "haproxy",
  munge: "munge",
  nginx: "nginx",
  patroni: "patroni",
  postgresql: "postgresql",
  prometheus: "prometheus",
  "redis-server": "redis-server",
  rsyslog: "rsyslog",
  slurmctld: "slurmctld",
  slurmd: "slurmd",
};

/**
 * Installs the packages of the missing programs, which needs root and apt-get. It never removes a package.
 * @throws Error that names what to install by hand
 */
export async function ensurePrograms(
  programs: readonly Program[],
  env = { ...process.env, PATH: `${process.env.PATH}:${DEFAULT_PATH}` },
): Promise<void> {
  const missing = await missingPrograms(programs, env.PATH);
  if (missing.length === 0) return;
  const packages = missing.map((program) => PACKAGES[program]);
  const install = ["install", "--no-remove", "--no-install-recommends", ...packages];
  const problem = `missing: ${missing.join(", ")}`;
  if (process.getuid?.() !== 0) throw new Error(`${problem}; as root run: apt-get ${install.join(" ")}`);
  process.stderr.write(`Installing Debian packages: ${packages.join(", ")}\n`);
  const aptGet = (args: readonly string[]) => succeeds("apt-get", ["--quiet", "--yes", ...args], env);
  if (!(await aptGet(install))) {
    await aptGet(["update"]);
    if (!(await aptGet(install)))
      throw new Error(
        `${problem}; apt-get cannot install ${packages.join(", ")}, or not without removing a package`,
      );
  }
  const units = packages.flatMap((name) => UNITS[name] ?? []);
  if (units.length > 0) await succeeds("systemctl", ["disable", ...units], env);
}

/** Returns the path of Traefik, for which Debian has no package. */
export async function ensureTraefik(env = process.env): Promise<string> {
  const advice = "put Traefik 3.7 or newer on the PATH (https://github.com/traefik/traefik/releases)";
  const [path = ""] = await ensureFromConda("traefik", ["traefik"], ["traefik=3.7"], advice, env);
  return path;
}

/** Returns the paths of Kubernetes' programs, Helm and CoreDNS. */
export function ensureKubernetes(env = process.env): Promise<readonly string[]> {
  const servers = ["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"];
  const programs = [...servers, "kubectl", "helm", "coredns"];
  const packages = ["kubernetes=1.34", "kubernetes-helm", "coredns"];
  const advice = "put Kubernetes 1.34, Helm and CoreDNS on the PATH";
  return ensureFromConda("kubernetes", programs, packages, advice, env);
}

/** Returns the path of an rclone that can serve S3, which Debian 12's cannot. */
export async function ensureRclone(env = process.env): Promise<string> {
  const advice = "put rclone 1.65 or newer on the PATH";
  const [path = ""] = await ensureFromConda("rclone", ["rclone"], ["rclone>=1.65"], advice, env);
  return path;
}

/** Returns the path of a restic that is newer than Debian 12's, to test both. */
export async function ensureNewRestic(): Promise<string> {
  const advice = "install micromamba, which provides restic 0.18";
  const [path = ""] = await ensureFromConda("restic", ["restic"], ["restic>=0.18"], advice, process.env, "");
  return path;
}

/** Returns the paths of the server and the client of Redis 8. Debian 12 has Redis 7. */
export function ensureRedis(): Promise<readonly string[]> {
  const advice = "install micromamba, which provides Redis 8";
  return ensureFromConda("redis", ["redis-server", "redis-cli"], ["redis-server=8"], advice, process.env, "");
}

/** Returns the paths of mdBook and lychee, which build and check the manual's site. */
export function ensureSitePrograms(): Promise<readonly string[]> {
  const packages = ["mdbook=0.5.2", "lychee=0.23.0"];
  const advice = `put ${packages.join(" and ")} on the PATH`;
  return ensureFromConda("site", ["mdbook", "lychee"], packages, advice, process.env);
}

/** Returns the path of Nomad, which the benchmarks compare with. */
export async function ensureNomad(env = process.env): Promise<string> {
  const [path = ""] = await ensureFromConda(
    "nomad",
    ["nomad"],
    ["nomad=1.11"],
    "put Nomad 1.11 on the PATH",
    env,
  );
  return path;
}

/** Returns the paths of the docker CLI and of Compose. */
export function ensureDockerClients(env = process.env): Promise<readonly string[]> {
  const advice = "put the docker CLI and docker-compose 5 on the PATH";
  return ensureFromConda(
    "docker",
    ["docker", "docker-compose"],
    ["docker-cli", "docker-compose=5"],
    advice,
    env,
  );
}

/** Returns the prefix of a conda environment with PyTorch for CPUs, Dask, Spark 4 and Java. It takes over 2 GB. */
export async function ensureGangPrograms(): Promise<string> {
  const programs = ["torchrun", "dask", "spark-submit", "java"];
  const packages = ["python=3.12", "pytorch=2.*=cpu_generic*", "distributed", "pyspark=4", "openjdk=17"];
  const advice = "install micromamba, which provides PyTorch, Dask and Spark";
  const [path = ""] = await ensureFromConda("distributed", programs, packages, advice, process.env, "");
  return join(path, "../..");
}

/** Returns the directory with the program `snakemake`. */
export function ensureSnakemake(): Promise<string> {
  return ensureFromPyPi("snakemake", ["snakemake==9.*", "snakemake-executor-plugin-cluster-generic==1.*"]);
}

/** Returns the directory with the program `ansible-playbook`. */
export function ensureAnsible(): Promise<string> {
  return ensureFromPyPi("ansible", ["ansible==12.*", "docker==7.2.*"]);
}

/** Returns the directory with `openstack`, and with a `python3` that has Keystone, Nova, Placement and Heat. */
export function ensureOpenStack(): Promise<string> {
  const services = [
    "keystone==30.0.0",
    "nova==34.0.0",
    "openstack-placement==16.0.0",
    "openstack-heat==27.0.1",
  ];
  const clients = ["python-openstackclient==10.5.*", "python-heatclient==5.3.*"];
  return ensureFromPyPi("openstack", [...services, ...clients, "oslotest", "wsgi-intercept"]);
}

/** Returns the prefix of a conda environment with OpenTofu and its Docker provider. */
export async function ensureOpenTofu(): Promise<string> {
  const packages = ["opentofu=1.11", "terraform-provider-docker=4.2"];
  const advice = "install micromamba, which provides OpenTofu and its Docker provider";
  const [path = ""] = await ensureFromConda("opentofu", ["tofu"], packages, advice, process.env, "");
  return join(path, "../..");
}

async function ensureFromPyPi(name: string, packages: readonly string[]): Promise<string> {
  await ensurePrograms(["python3"]);
  const directory = await cached(name, packages, async (to) => {
    await run("/usr/bin/python3", ["-m", "venv", to]);
    await run(join(to, "bin/pip"), ["install", "--quiet", "--no-compile", ...packages]);
  });
  return join(directory, "bin");
}

/** Returns the path of buildx. */
export async function ensureBuildx(env = process.env): Promise<string> {
  const advice = "put docker-buildx on the PATH";
  const [path = ""] = await ensureFromConda("buildx", ["docker-buildx"], ["docker-buildx"], advice, env);
  return path;
}

/** Returns the path of metrics-server. Compiling it takes minutes, so scripts/test-programs.ts does that beforehand. */
export async function ensureMetricsServer(): Promise<string> {
  const module = "sigs.k8s.io/metrics-server@v0.9.2";
  return join(await ensureFromGo("metrics-server", module, ["./cmd/metrics-server"]), "metrics-server");
}

/** Compiles packages of a Go module into static programs, and returns their directory. */
export function ensureFromGo(name: string, module: string, packages: readonly string[]): Promise<string> {
  return cached(name, [module, packages], async (to) => {
    // `go install` refuses a module with exclude or replace directives.
    const { Dir } = JSON.parse((await run("go", ["mod", "download", "-json", module], { cwd: to })).stdout);
    const build = ["build", "-C", Dir, "-o", to, "-ldflags", "-s -w", ...packages];
    await run("go", build, { env: { ...process.env, CGO_ENABLED: "0" } });
  });
}

/**
 * Returns the programs' paths. If one is not on the PATH, installs the packages from conda-forge into the cache.
 * @param searched the directories in which an installed program counts
 * @throws Error that says how to install them by hand
 */
async function ensureFromConda(
  name: string,
  programs: readonly string[],
  packages: readonly string[],
  advice: string,
  env: NodeJS.ProcessEnv,
  searched = env.PATH,
): Promise<readonly string[]> {
  const prefix = cacheDirectory(name, packages);
  const find = (program: string, path = env.PATH) =>
    findProgram(program, `${path}:${prefix}/bin`, "/", undefined);
  const findAll = () => Promise.all(programs.map((program) => find(program, searched)));
  await withLock(prefix, async () => {
    if (!(await findAll()).includes(undefined) || (await find("micromamba")) === undefined) return;
    process.stderr.write(`Installing ${packages.join(", ")} from conda-forge\n`);
    const create = ["create", "--yes", "--quiet", "--prefix", prefix, "--override-channels"];
    await succeeds("micromamba", [...create, "--channel", "conda-forge", ...packages], env);
  });
  const paths = await findAll();
  const missing = programs.filter((_, at) => paths[at] === undefined);
  if (missing.length === 0) return paths.filter((path) => path !== undefined);
  throw new Error(
    `missing: ${missing.join(", ")}; ${advice}, or micromamba, which then installs it from conda-forge`,
  );
}

async function missingPrograms(programs: readonly Program[], path: string): Promise<readonly Program[]> {
  const exists = async (program: Program) =>
    program.startsWith("/")
      ? existsSync(program)
      : (await findProgram(program, path, "/", undefined)) !== undefined;
  const found = await Promise.all(programs.map(exists));
  return programs.filter((_, at) => found[at] === false);
}

/** With SYSTEMD_OFFLINE, systemctl ignores the package's request to start its unit. */
async function succeeds(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<boolean> {
  const child = spawn(program, args, {
    stdio: ["ignore", 2, 2],
    env: { ...env, DEBIAN_FRONTEND: "noninteractive", RUNLEVEL: "1", SYSTEMD_OFFLINE: "1" },
  });
  const [code] = await once(child, "exit").catch(() => [1]);
  return code === 0;
}
