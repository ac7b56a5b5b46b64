// A self-hosted application with bind mounts and file secrets, and bind mounts of `docker run`. A namespace's developer runs
// them from a workstation, through the proxy of `tepui docker context`. A real dockerd must give the same results.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Site } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { NGINX, POSTGRES, pushImages, type Recipe, webApp } from "../system/application/images.ts";
import type { DockerClient } from "./client.ts";
import { type DockerCluster, startDockerCluster } from "./cluster.ts";
import { type ReferenceSite, startReference } from "./reference.ts";

const PROJECT = join(import.meta.dirname, "wiki");
const PASSWORD = "open-sesame-4711";

/** Like the official image, it starts as root, takes over its data directory, and runs init scripts once. */
const POSTGRES_WITH_INIT: Recipe = {
  ...POSTGRES,
  tag: "17-init",
  build: `${POSTGRES.build}\nadd $(command -v setpriv)`,
  scripts: {
    "usr/local/bin/entrypoint": `#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
  chown -R postgres:postgres "$PGDATA"; chmod 700 "$PGDATA"
  exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups entrypoint
fi
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  initdb --no-sync --no-locale --pwfile "$POSTGRES_PASSWORD_FILE"
  echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
  cat /docker-entrypoint-initdb.d/*.sql | postgres --single postgres
fi
exec postgres -c 'listen_addresses=*' -c jit=off`,
  },
  config: { ...POSTGRES.config, User: "" },
};

/** `soon TEXT COMMAND…` waits until the command prints the text, and then prints it. */
const PRELUDE = `export COMPOSE_PROGRESS=quiet
get() { curl -sS --max-time 5 "http://$API_HOST:8080$1"; }
soon() { for _ in $(seq 200); do "\${@:2}" 2>&1 | grep -qF -- "$1" && { echo "$1"; return; }; sleep 0.1; done; "\${@:2}"; return 1; }
mkdir -p ~/wiki ~/work; cd ~/wiki`;

let reference: ReferenceSite;
let cluster: DockerCluster;

beforeAll(async () => {
  cluster = await startDockerCluster({ masters: 1 });
});
beforeAll(async () => {
  reference = await startReference();
  const registryOf = ({ directory }: Site) => join(directory, "registry");
  await pushImages(registryOf(cluster), [POSTGRES_WITH_INIT, NGINX, webApp("1")]);
  await cluster.workstation.run(`cp -r ${registryOf(cluster)}/data ${registryOf(reference)}`);
  for (const { client } of [reference, cluster])
    await client.run(`cp -r ${PROJECT} ~/wiki; chmod -R a+rX ~/wiki; docker pull busybox`);
});
afterAll(() => Promise.all([reference?.destroy(), cluster?.destroy()]));

const run = (script: string, client: DockerClient = cluster.client) => client.run(`${PRELUDE}\n${script}`);

async function expectOnBoth(script: string, lines: readonly string[]): Promise<void> {
  const outputs = await Promise.all([reference, cluster].map(({ client }) => run(script, client)));
  expect(outputs.map((output) => output.trimEnd().split("\n"))).toEqual([lines, lines]);
}

test("the project comes up unchanged, and a second up recreates nothing", async () => {
  await expectOnBoth(
    `docker compose up --detach >&2; soon one get /version; get /; get /static/style.css
    docker compose ps -a --format '{{.Service}} {{.State}} {{.ExitCode}}'
    docker inspect wiki-db-1 -f '{{range .Mounts}}{{.Type}} {{.Source}} {{.RW}}{{println}}{{end}}' | sed "/^$/d; s|$PWD|.|" | sort
    before=$(docker compose ps -aq); docker compose up --detach >&2; [ "$before" = "$(docker compose ps -aq)" ] && echo same`,
    [
      ...["one", "Wiki Home|1 as nobody", "/* first style */"],
      ...["app running 0", "db running 0", "migrate exited 0", "proxy running 0"],
      ...["bind ./data true", "bind ./init.sql true", "bind ./secrets/db_password.txt false", "same"],
    ],
  );
});

test("edits of files, directories and configs follow", async () => {
  await expectOnBoth(
    `echo second > static/new; mv static/new static/style.css; soon second get /static/style.css
    mkdir -p static/a/b; echo deep > static/a/b/c; soon deep get /static/a/b/c
    rm -r static/a; soon 404 get /static/a/b/c
    echo title=Notes > settings; soon Notes docker compose exec -T app cat /etc/wiki/settings; get /
    echo "-- more" >> init.sql; soon more docker compose exec -T db cat /docker-entrypoint-initdb.d/init.sql
    sed s/one/two/ nginx.conf > new; cat new > nginx.conf; docker compose restart proxy; soon two get /version`,
    ["second", "deep", "404", "Notes", "Notes Home|2 as nobody", "more", "two"],
  );
});

test("an edit takes less than two seconds, also if the editor replaces a mounted file", async () => {
  const times = await run(`for round in 1 2 3; do
      start=$(date +%s%3N); echo "round $round" > static/style.css; soon "round $round" get /static/style.css > /dev/null
      echo $(( $(date +%s%3N) - start ))
    done
    sed -i s/Notes/Renamed/ settings; soon Renamed docker compose exec -T app cat /etc/wiki/settings > /dev/null`);
  // The fastest round, because the machine may be busy.
  expect(Math.min(...times.trim().split("\n").map(Number))).toBeLessThan(2_000);
});

test("the secret is in no response, and on no master's disk", async () => {
  const forms = [PASSWORD, btoa(`${PASSWORD}\n`), btoa(btoa(`${PASSWORD}\n`)).slice(0, 24)];
  const patterns = forms.map((form) => `-e ${form}`).join(" ");
  expect(await run("docker inspect $(docker ps -aq) $(docker volume ls -q)")).not.toMatch(forms.join("|"));
  for (const server of cluster.masters) {
    const find = (what: string) => server.run(`grep -rlaF ${what} /var/lib/tepui/master || true`);
    expect(await find("-e wiki-db-1")).not.toBe("");
    expect(await find(patterns)).toBe("");
  }
});

test("./data survives down, takes no upload, and can be copied back", async () => {
  await expectOnBoth(
    "docker compose down --volumes; docker volume prune --all --force > /dev/null; docker ps -aq | wc -l",
    ["0"],
  );
  expect(await run("tepui docker download data > /dev/null; ls data/PG_VERSION")).toBe("data/PG_VERSION\n");
  await expect(run("tepui docker download data")).rejects.toThrow("--overwrite");
  await run("echo 0 > data/PG_VERSION; touch data/stray; sed -i s/Renamed/Notes/ settings");
  await expectOnBoth(
    `docker compose up --detach >&2; soon two get /version; get /
    docker compose exec -T db sh -c 'ls $PGDATA | grep -c stray || true'`,
    ["two", "Notes Home|3 as nobody", "0"],
  );
});

test("after a crash, one command brings the proxy back, and it catches up", async () => {
  const pidOf = (output: string) => /process (\d+)/.exec(output)?.[1];
  const pid = pidOf(await run("tepui docker proxy"));
  expect(pidOf(await run("tepui docker context > /dev/null; tepui docker proxy"))).toBe(pid);
  expect(await run("stat -c %a ~/.docker/tepui/tepui-shop{,/docker.sock}")).toBe("700\n600\n");
  await run(`kill -9 ${pid}; echo offline > static/style.css`);
  await eventually("the proxy to be gone", async () => (await cluster.client.shell("docker ps")).code !== 0);
  await run(
    "TEPUI_TOKEN= tepui docker proxy; soon offline get /static/style.css; docker compose down --timeout 0",
  );
});

test("docker run shares a directory between containers, and follows no link in it", async () => {
  await expectOnBoth(
    `cd ~/work; echo input > in; echo private > ../private; ln -s ../private link; mkdir out; chmod 777 out
    docker run --rm -v $PWD:/w -w /w busybox sh -c 'cat in; readlink link; cat link 2> /dev/null; echo made > out/file'
    echo changed > in; echo piped | docker run --rm -i -v $PWD:/w:ro busybox cat /w/in - /w/out/file
    docker run --rm -v $PWD/out:/out busybox cat /out/file
    docker run --rm --mount type=bind,source=$PWD/none,target=/x busybox true 2>&1 | grep -o 'source path does not exist'`,
    ["input", "../private", "changed", "piped", "made", "made", "source path does not exist"],
  );
});

test("a stack's bind mounts are uploaded before its tasks start, and follow edits", async () => {
  const service = `{ image: busybox, init: true, ports: ["8080:80"], volumes: ["./www:/www:ro", "./start:/start:ro"], command: "sh /start" }`;
  await run(`mkdir -p ~/site/www; cd ~/site; echo first > www/index.html; echo 'exec httpd -f -p 80 -h /www' > start
    echo 'services: { web: ${service} }' > compose.yaml
    docker stack deploy --compose-file compose.yaml --detach=false site; soon first get /
    echo second > www/index.html; soon second get /; docker stack rm site`);
});

test("a download warns, and edits follow after it or docker cp has ended a conflict", async () => {
  const output = await run(`mkdir -p ~/"My Projects/src"; cd ~/"My Projects"; echo one > src/main
    docker run -d --name editor -v "$PWD/src:/src" busybox sleep 600 2>&1
    append() { docker exec editor sh -c 'echo theirs >> /src/main'; echo "$1" > src/main; soon "download --overwrite '$PWD/src/main'" tepui docker proxy; }
    append two; docker cp src/main editor:/src/main; echo three > src/main; soon three docker exec editor cat /src/main
    append four; tepui docker proxy --stop; touch src/stale.pid; tepui docker download --overwrite src 2>&1
    echo five >> src/main; tepui docker proxy; soon five docker exec editor cat /src/main; docker rm -f editor`);
  expect(output).toMatch(/tepui docker download '.*My Projects\/src'/);
  expect(output).toContain("running containers: editor.");
  expect(output).toMatch(/remain: [^,]*src\/stale.pid\./);
});

test("a directory with a container's files keeps its mode when the source is replaced", async () => {
  const output = await run(`cd ~/work; mkdir -m 700 seeded empty; echo 1 > seeded/table
    in_both() { docker run --rm -v $PWD/seeded:/a -v $PWD/empty:/b busybox sh -c "$1"; }
    in_both 'chmod 700 /a /b; echo 2 | tee /a/table > /b/table'
    rm -r seeded empty; mkdir -m 755 seeded empty; in_both 'stat -c %a /a /b; cat /a/table /b/table'`);
  expect(output).toBe("700\n700\n2\n2\n");
});

test("Compose reports old data and a missing file", async () => {
  const service = `{ image: busybox, command: "touch /data/db", volumes: ["./data:/data", "./group.conf:/etc/group"] }`;
  const up = async (before: string, flags = "") =>
    await run(
      `mkdir -p ~/fresh; cd ~/fresh; ${before}; COMPOSE_PROGRESS=plain docker compose up ${flags} 2>&1 || true`,
    );
  const missing = await up(`echo 'services: { a: ${service} }' > compose.yaml`);
  expect(missing).toContain("fresh/group.conf does not exist, so it is mounted as an empty directory");
  expect(missing).toMatch(/image's file \/etc\/group: \S*fresh\/group.conf is a directory/);
  expect(await up("echo root:x:0: > group.conf")).toContain("--force-recreate");
  expect(await up("true", "--force-recreate")).toContain("exited with code 0");
  expect(await up("docker compose down --volumes")).toMatch(
    /data does not exist.*docker volume rm upload_fresh_data_/,
  );
  expect(await up("docker compose down; mkdir data")).toMatch(/data is empty.*docker volume rm/);
  await run("cd ~/fresh; docker compose down");
});

test("another user and another project get their own data", async () => {
  const lee = await cluster.connect("lee", await cluster.member("lee", "shop", "developer"));
  const count = (flags = "") =>
    `docker run --rm ${flags} -v /srv/counter:/c busybox sh -c 'echo >> /c/n; wc -l < /c/n'`;
  const project = (name: string) => count(`--label com.docker.compose.project=${name}`);
  expect(await run([count(), count(), project("a"), project("b"), project("a")].join("\n"))).toBe(
    "1\n2\n1\n1\n2\n",
  );
  expect(await run(count(), lee)).toBe("1\n");
});

test("Compose does not upload a path that another user's container names", async () => {
  const lee = await cluster.connect("lia", await cluster.member("lia", "shop", "developer"));
  const home = cluster.client.env.HOME;
  const file = (volume: string) =>
    `echo 'services: { a: { image: busybox, command: "ls /v", volumes: ["${volume}"] } }' > compose.yaml`;
  await run(`${file(`${home}/work:/v`)}; docker compose -p shared create`, lee);
  const script = `mkdir ~/shared; cd ~/shared; ${file("/v")}; docker compose up >&2; docker compose logs | wc -l; docker compose down`;
  expect(await run(script)).toBe("0\n");
});

test("a refused container or service leaves no volume", async () => {
  const volumes = () => run("docker volume ls --quiet");
  const before = await volumes();
  await run("mkdir -p refused; echo a > refused/file");
  await expect(run("docker create --memory 100 -v $PWD/refused:/r busybox")).rejects.toThrow("memory");
  const mount = "--mount type=bind,src=$PWD/refused,dst=/r";
  await expect(run(`docker service create -d ${mount} localhost:1/missing`)).rejects.toThrow();
  expect(await volumes()).toBe(before);
});

test("what cannot work gets one message that names the remedy", async () => {
  const errorOf = async (script: string) => (await cluster.client.shell(script)).stderr;
  expect(await errorOf("truncate -s 2G big; docker create -v $PWD:/w busybox")).toContain("UPLOAD_BYTES_MAX");
  expect(await errorOf("docker create -v /proc:/host/proc:ro busybox")).toContain(
    "--allow host-mounts=/proc",
  );
  const direct = await errorOf(
    "export DOCKER_CONFIG=$PWD; tepui docker context --direct; docker create -v $PWD:/w busybox",
  );
  expect(direct).toContain("tepui docker context --proxy");
  expect(direct).not.toContain("--allow");
});
