// The record of every public image that the product, the examples or the manual names, taken from its Dockerfile.
// To update an image, read the Dockerfile of the new release, and correct its entry.

export interface PublicImage {
  /** The GitHub repository and the path. Null if the entry has not been checked against it. */
  readonly dockerfile: string | null;
  /** The image has these, and Tepui, the examples and the stand-in may use no others. A name without a path is on the PATH. */
  readonly programs: readonly string[];
  /** Whether busybox provides the basic programs, as on Alpine. */
  readonly hasBusybox?: true;
  /** The user IDs of the accounts besides root. */
  readonly users?: Readonly<Record<string, number>>;
  /** Fields of the OCI image configuration. Without `User`, a container starts as root. */
  readonly config: Readonly<Record<string, unknown>>;
}

/** Both Debian's essential packages and Alpine's busybox have these. Debian's images lack wget, curl, nc and ps. */
const BASIC = [
  ...["sh", "cat", "chmod", "chown", "cut", "date", "grep", "head", "hostname", "id", "ls", "mkdir"],
  ...["mkfifo", "mv", "rm", "sed", "sleep", "tail", "tar", "timeout", "touch", "wc", "yes"],
];
const DEBIAN = [...BASIC, "mountpoint", "setpriv"];
const ALPINE = [...BASIC, "nc", "unshare", "wget"];

const POSTGRES = {
  dockerfile: "docker-library/postgres 19/trixie/Dockerfile",
  programs: [
    ...DEBIAN,
    ...["docker-entrypoint.sh", "postgres", "initdb", "psql", "pg_ctl", "pg_isready", "pg_controldata"],
    ...["pg_basebackup", "pg_rewind", "pg_waldump"],
  ],
  users: { postgres: 999 },
  config: {
    Entrypoint: ["docker-entrypoint.sh"],
    Cmd: ["postgres"],
    Env: ["PGDATA=/var/lib/postgresql/19/docker"],
    // The entrypoint exits if a volume is at /var/lib/postgresql/data, where releases before 18 had it.
    Volumes: { "/var/lib/postgresql": {} },
    StopSignal: "SIGINT",
  },
} as const;

const nginx = (branch: string): PublicImage => ({
  dockerfile: `nginx/docker-nginx ${branch}/debian/Dockerfile`,
  programs: [...DEBIAN, "/docker-entrypoint.sh", "nginx", "curl"],
  users: { nginx: 101 },
  config: {
    Entrypoint: ["/docker-entrypoint.sh"],
    Cmd: ["nginx", "-g", "daemon off;"],
    StopSignal: "SIGQUIT",
  },
});

const KAFKA_TOOLS = [
  "server-start",
  "storage",
  "topics",
  "reassign-partitions",
  "verifiable-producer",
  "console-consumer",
  "get-offsets",
];

export const PUBLIC_IMAGES = {
  "docker.io/library/traefik:v3.8.3": {
    dockerfile: "traefik/traefik-library-image v3.8/alpine/Dockerfile",
    programs: [...ALPINE, "/entrypoint.sh", "traefik"],
    hasBusybox: true,
    config: { Entrypoint: ["/entrypoint.sh"], Cmd: ["traefik"] },
  },
  "docker.io/moby/buildkit:v0.35.2": {
    dockerfile: "moby/buildkit Dockerfile",
    programs: [...ALPINE, "/usr/bin/buildkitd-entrypoint", "buildkitd", "buildkit-runc"],
    hasBusybox: true,
    config: { Entrypoint: ["/usr/bin/buildkitd-entrypoint"], Volumes: { "/var/lib/buildkit": {} } },
  },
  "quay.io/buildah/stable:v1.46.1": {
    dockerfile: "containers/image_build buildah/Containerfile",
    programs: ["sh", "buildah", "cut", "mkdir", "rm", "tar"],
    users: { build: 1000 },
    config: {
      Env: ["BUILDAH_ISOLATION=chroot"],
      Volumes: { "/var/lib/containers": {}, "/home/build/.local/share/containers": {} },
    },
  },
  "registry.k8s.io/pause:3.10.2": {
    dockerfile: "kubernetes/kubernetes build/pause/Dockerfile",
    programs: ["/pause"],
    config: { User: "65535:65535", Entrypoint: ["/pause"] },
  },
  "registry.k8s.io/metrics-server/metrics-server:v0.9.2": {
    dockerfile: "kubernetes-sigs/metrics-server Dockerfile",
    programs: ["/metrics-server"],
    config: { User: "65534", Entrypoint: ["/metrics-server"] },
  },
  "registry.k8s.io/etcd:v3.7.5": {
    dockerfile: "etcd-io/etcd Dockerfile",
    programs: ["etcd", "etcdctl"],
    config: { Cmd: ["/usr/local/bin/etcd"], WorkingDir: "/var/lib/etcd" },
  },
  "apache/kafka:4.4.0": {
    dockerfile: "apache/kafka docker/jvm/Dockerfile",
    programs: [...ALPINE, ...KAFKA_TOOLS.map((name) => `/opt/kafka/bin/kafka-${name}.sh`)],
    hasBusybox: true,
    users: { appuser: 1000 },
    config: {
      User: "appuser",
      Cmd: ["/etc/kafka/docker/run"],
      Volumes: { "/etc/kafka/secrets": {}, "/var/lib/kafka/data": {}, "/mnt/shared/config": {} },
    },
  },
  "postgres:19": POSTGRES,
  "redis:8.12": {
    dockerfile: "redis/docker-library-redis debian/Dockerfile",
    programs: [...DEBIAN, "docker-entrypoint.sh", "redis-server", "redis-cli"],
    users: { redis: 999 },
    config: { Entrypoint: ["docker-entrypoint.sh"], Cmd: ["redis-server"], WorkingDir: "/data" },
  },
  "haproxy:3.4": {
    dockerfile: "docker-library/haproxy 3.4/Dockerfile",
    programs: [...DEBIAN, "docker-entrypoint.sh", "haproxy"],
    users: { haproxy: 99 },
    config: {
      User: "haproxy",
      Entrypoint: ["docker-entrypoint.sh"],
      Cmd: ["haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"],
      WorkingDir: "/var/lib/haproxy",
      StopSignal: "SIGUSR1",
    },
  },
  "nginx:1.30": nginx("stable"),
  "nginx:1.31": nginx("mainline"),
  "busybox:1.38": {
    dockerfile: "docker-library/busybox latest/glibc/Dockerfile",
    programs: [...ALPINE, "httpd", "nslookup"],
    hasBusybox: true,
    config: { Cmd: ["sh"] },
  },
  "python:3.15": {
    dockerfile: "docker-library/python 3.15/trixie/Dockerfile",
    programs: [...DEBIAN, "python"],
    config: { Cmd: ["python3"] },
  },
  // Spark 3 needs Java 17, which Debian 13 lacks.
  "debian:12-slim": {
    dockerfile: "debuerreotype/docker-debian-artifacts bookworm/slim",
    programs: [...DEBIAN, "apt-get"],
    config: { Cmd: ["bash"] },
  },
  "pytorch/pytorch:2.15.0-cuda13.2-cudnn9-runtime": { dockerfile: null, programs: ["python"], config: {} },
} as const satisfies Record<string, PublicImage>;

export type PublicImageName = keyof typeof PUBLIC_IMAGES;
