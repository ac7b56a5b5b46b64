// Stand-ins for the images of the databases and their proxies. Each entrypoint does what the real one does for these tests.
import { readdirSync } from "node:fs";
import { ensurePrograms, ensureRedis } from "../support/programs.ts";
import { PUBLIC_IMAGES } from "./public-images.ts";
import type { StandIn } from "./stand-in.ts";

const PYTHON_PACKAGES =
  "patroni* etcd dns yaml psutil psycopg2 urllib3 dateutil click colorama prettytable wcwidth six.py cdiff.py";

/** Restarts the script as the user, who first gets the directory. */
const dropRoot = (user: string, directory: string) =>
  `if [ "$(id -u)" = 0 ]; then chown -R ${user} ${directory}; exec setpriv --reuid ${user} --regid ${user} --clear-groups "$0" "$@"; fi`;

const POSTGRES_ENTRYPOINT = `#!/bin/sh -e
[ "$1" = postgres ] || exec "$@"
mkdir -p "$PGDATA"
${dropRoot("postgres", '"$PGDATA"')}
if [ ! -s "$PGDATA/PG_VERSION" ]; then
  if [ -z "$POSTGRES_PASSWORD" ]; then echo 'A new database needs POSTGRES_PASSWORD' >&2; exit 1; fi
  if mountpoint -q /var/lib/postgresql/data; then echo 'The volume must be at /var/lib/postgresql' >&2; exit 1; fi
  echo "$POSTGRES_PASSWORD" > /tmp/password
  initdb --no-sync --no-locale --pwfile /tmp/password
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
fi
exec "$@" -c 'listen_addresses=*' -c jit=off`;

/** The image's server is built with the protected mode off. */
const REDIS_ENTRYPOINT = `#!/bin/sh -e
[ "$1" = redis-server ] || exec "$@"
${dropRoot("redis", ".")}
exec "$@" --protected-mode no`;

export async function etcdStandIn(): Promise<StandIn> {
  await ensurePrograms(["etcd", "etcdctl"]);
  return { image: "registry.k8s.io/etcd:v3.7.5", programs: {}, build: "mkdir -p var/lib/etcd" };
}

export async function postgresStandIn(): Promise<StandIn> {
  await ensurePrograms(["pg_ctlcluster"]);
  const version = readdirSync("/usr/lib/postgresql").sort().at(-1);
  const directory = `/usr/lib/postgresql/${version}`;
  const own = readdirSync(`${directory}/bin`).filter((name) =>
    PUBLIC_IMAGES["postgres:19"].programs.some((program) => program === name),
  );
  return {
    image: "postgres:19",
    programs: {
      ...Object.fromEntries(own.map((name) => [name, `${directory}/bin/${name}`])),
      "docker-entrypoint.sh": POSTGRES_ENTRYPOINT,
    },
    build: `modules=$(ls ${directory}/lib/{plpgsql,dict_snowball,libpqwalreceiver}.so)
      cp --parents --dereference $modules /usr/share/zoneinfo/GMT .; libraries $modules
      cp --parents --recursive /usr/share/postgresql/${version}/{*.*,timezonesets,tsearch_data,extension/plpgsql*} .
      install -d -o 999 -g 999 -m 1777 var/lib/postgresql var/run/postgresql`,
  };
}

/** The result of the Dockerfile in examples/databases/postgres.yaml. */
export async function patroniStandIn(): Promise<StandIn> {
  await ensurePrograms(["patroni", "/usr/lib/python3/dist-packages/etcd"]);
  const postgres = await postgresStandIn();
  return {
    ...postgres,
    derived: { name: "example/patroni:19", programs: ["patroni", "python3"] },
    programs: { ...postgres.programs, python3: "/usr/bin/python3" },
    build: `${postgres.build}
      python=$(readlink -f /usr/bin/python3 | sed s/bin/lib/) packages=/usr/lib/python3/dist-packages
      cp --parents --recursive --dereference $python $(cd $packages; ls -d ${PYTHON_PACKAGES} | sed "s|^|$PWD/|") .
      libraries $(find $python/lib-dynload $packages/{psutil,psycopg2,yaml} -name '*.so')`,
  };
}

export async function redisStandIn(): Promise<StandIn> {
  const [server = "", client = ""] = await ensureRedis();
  return {
    image: "redis:8.12",
    programs: { "redis-server": server, "redis-cli": client, "docker-entrypoint.sh": REDIS_ENTRYPOINT },
    build: "install -d -o 999 -g 999 data",
  };
}

export async function haproxyStandIn(): Promise<StandIn> {
  await ensurePrograms(["haproxy"]);
  const entrypoint = '#!/bin/sh\n[ "$1" = haproxy ] || exec "$@"\nshift; exec haproxy -W -db "$@"';
  return {
    image: "haproxy:3.4",
    programs: { "docker-entrypoint.sh": entrypoint },
    build: "mkdir -p usr/local/etc/haproxy; install -d -o 99 -g 99 var/lib/haproxy",
  };
}
