// Builds images of the real nginx, Postgres and Redis, and of a web app that uses both databases, from this machine's
// Debian packages. Their users, volumes and stop signals are those of the official images.
import { execFile } from "node:child_process";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { writeImageArchive } from "../../../src/host/containers/busybox-image.ts";
import { storeImage } from "../../support/registry.ts";

export interface Recipe {
  readonly name: string;
  readonly tag: string;
  /** Shell commands that fill the current directory. `add PROGRAM…` copies programs with their libraries. */
  readonly build: string;
  /** Executable files. */
  readonly scripts?: Readonly<Record<string, string>>;
  readonly config: Readonly<Record<string, unknown>>;
}

const BASE = `set -e
PATH=$PATH:/usr/sbin
pg=$(ls -d /usr/lib/postgresql/*/bin | tail -1)
add() {
  cp --parents --dereference "$@" $(ldd "$@" 2> /dev/null | grep -o '/[^ ]* (0x' | cut -d' ' -f1 | sort -u) .
  for program; do ln -sf "$program" usr/local/bin/; done
}
mkdir -p bin etc usr/local/bin; mkdir -m 1777 tmp
# The loader needs its cache for libraries outside its default directories.
cp /etc/ld.so.cache etc/
add "$(command -v busybox)"
for applet in $(busybox --list); do [ -e bin/$applet ] || ln -s /usr/local/bin/busybox bin/$applet; done
printf '%s\\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/false postgres:x:999:999::/:/bin/sh > etc/passwd
printf '%s\\n' root:x:0: nogroup:x:65534: postgres:x:999: > etc/group`;

const PATH = "PATH=/usr/local/bin:/bin";
const PGDATA = "/var/lib/postgresql/data";

export const POSTGRES: Recipe = {
  name: "library/postgres",
  tag: "17",
  build: `add $pg/postgres $pg/initdb $pg/pg_isready
    cp --parents $pg/../lib/plpgsql.so $pg/../lib/dict_snowball.so /usr/share/zoneinfo/GMT .
    cp --parents --recursive $(ls -d /usr/share/postgresql/[0-9]* | tail -1)/{*.*,timezonesets,tsearch_data,extension/plpgsql*} .
    install -d -o 999 -g 999 -m 700 .${PGDATA} var/run/postgresql`,
  scripts: {
    "usr/local/bin/entrypoint": `#!/bin/sh -e
if [ ! -e ${PGDATA}/PG_VERSION ]; then
  echo "$POSTGRES_PASSWORD" > /tmp/password
  initdb --no-sync --no-locale --pwfile /tmp/password
  echo 'host all all all scram-sha-256' >> ${PGDATA}/pg_hba.conf
fi
exec postgres -c 'listen_addresses=*' -c jit=off`,
  },
  config: {
    Cmd: ["entrypoint"],
    User: "postgres",
    StopSignal: "SIGINT",
    Env: [PATH, `PGDATA=${PGDATA}`],
    Volumes: { [PGDATA]: {} },
  },
};

const REDIS: Recipe = {
  name: "library/redis",
  tag: "7",
  build: "add $(command -v redis-server redis-cli)",
  config: { Cmd: ["redis-server", "--protected-mode", "no", "--save", ""], Env: [PATH] },
};

export const NGINX: Recipe = {
  name: "library/nginx",
  tag: "1.27",
  build:
    "add $(command -v nginx); mkdir -p etc/nginx var/lib/nginx var/log/nginx run; echo invalid > etc/nginx/nginx.conf",
  config: { Cmd: ["nginx", "-g", "daemon off;"], Env: [PATH], StopSignal: "SIGQUIT" },
};

/** Every request adds a row in Postgres and increments a counter in Redis. The response is `VERSION ROWS`. */
const PAGE = `#!/bin/sh
sql() { psql --host db --username postgres --quiet --tuples-only --no-align --command "$1"; }
if rows=$(sql 'create table if not exists visits (); insert into visits default values; select count(*) from visits') &&
  redis-cli -e -h cache incr visits > /dev/null
then printf 'Content-Type: text/plain\\r\\n\\r\\n%s %s\\n' "$VERSION" "$rows"
else printf 'Status: 500 Error\\r\\n\\r\\n'
fi`;

export function webApp(version: string): Recipe {
  return {
    name: "shop/web",
    tag: version,
    build: "add $pg/psql $(command -v redis-cli)",
    scripts: { "www/cgi-bin/index.cgi": PAGE, "www/health": "ok" },
    config: {
      Cmd: ["sh", "-c", "trap exit TERM; httpd -f -p 8000 -h /www & wait"],
      Env: [PATH, `VERSION=${version}`],
      User: "nobody",
      Healthcheck: { Test: ["CMD", "wget", "-qO-", "http://127.0.0.1:8000/health"], Interval: 1e9 },
    },
  };
}

export function pushShopImages(directory: string): Promise<void> {
  return pushImages(directory, [POSTGRES, REDIS, NGINX, webApp("1"), webApp("2")]);
}

/** Pushes the images into the storage of the registry in `directory`. */
export async function pushImages(directory: string, recipes: readonly Recipe[]): Promise<void> {
  for (const recipe of recipes) {
    const build = (archive: string) => buildImage(recipe, `${archive}.root`, archive);
    await storeImage(directory, { name: recipe.name, tag: recipe.tag, inputs: [BASE, recipe], build });
  }
}

async function buildImage({ build, scripts = {}, config }: Recipe, root: string, archive: string) {
  await mkdir(root);
  for (const [path, text] of Object.entries(scripts)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), `${text}\n`, { mode: 0o755 });
  }
  const script = `${BASE}\n${build}\ntar --create --numeric-owner --file '${archive}' .`;
  await promisify(execFile)("bash", ["-c", script], { cwd: root });
  await writeImageArchive(archive, [await readFile(archive)], config);
  await rm(root, { recursive: true });
}
