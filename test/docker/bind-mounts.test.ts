// A self-hosted application with bind mounts and file secrets, and bind mounts of `docker run`. A namespace's developer runs
// them from a workstation, through the proxy of `tepui docker context`. A real dockerd must give the same results.
// CI leaves some cases to test/unit/frameworks/docker/uploads.
// Guards: data and access.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Site } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { IS_THOROUGH } from "../support/thorough.ts";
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

test("./data is data: it survives down, and takes no upload", async () => {
  await expectOnBoth(
    "docker compose down --volumes; docker volume prune --all --force > /dev/null; docker ps -aq | wc -l",
    ["0"],
  );
  // The prune has removed the mirrors.
  expect(await run("tepui docker mounts")).toMatch(
    /^PATH.*\n\S+\/data +data .*\n\S+\/init.sql +undecided .*\n$/,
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

test("up and restart report a change of data once, and an upload is refused while it is in use", async () => {
  for (const command of ["up --detach", "restart db"]) {
    await expect(run(`echo 1 >> data/stray; docker compose ${command}`)).rejects.toThrow(
      "is data (initially empty)",
    );
    await run("docker compose up --detach");
  }
  await expect(run("tepui docker upload data")).rejects.toThrow("running containers use it: wiki-db-1");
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

test("docker run shares a source between users, follows no link in it, and sees a link's new target", async () => {
  await expectOnBoth(
    `cd ~/work; echo input > in; echo private > ../private; ln -s ../private link; mkdir out; chmod 777 out; git init -q; git add in
    docker run --rm -u 1000 -v $PWD:/w -w /w busybox sh -c 'cat in; readlink link; cat link 2> /dev/null; echo made > out/file'
    echo changed > in; echo piped | docker run --rm -i -v $PWD:/w:ro busybox sh -c 'cat /w/in - /w/out/file; stat -c %u /w /w/in'
    docker run --rm -v $PWD/out:/out busybox cat /out/file
    docker run --rm --mount type=bind,source=$PWD/none,target=/x busybox true 2>&1 | grep -o 'source path does not exist'
    cd; mkdir v1 v2; touch v1/old v2/new; ln -s v1 current; docker run --name lister -v $PWD/current:/c:ro busybox ls /c
    ln -sfn v2 current; docker start --attach lister; docker rm lister`,
    [
      ...["input", "../private", "changed", "piped", "made", "0", "0", "made"],
      ...["source path does not exist", "old", "new", "lister"],
    ],
  );
});

test("docker run --rm brings its output back, overwrites no edit, and leaves no volume", async () => {
  await expectOnBoth(
    `mkdir ~/build; cd ~/build; before=$(docker volume ls -q)
    docker run --rm -v "$PWD/out:/out" busybox sh -c 'echo one > /out/a; ln -s a /out/link; exit 3' 2>&1 || echo $?
    cat out/link; cd out
    docker run --rm -v "$PWD:/out" busybox sh -c 'echo two >> /out/a; rm /out/link; echo printed' > log
    cat *; [ "$before" = "$(docker volume ls -q)" ] && echo same`,
    ["3", "one", "one", "two", "printed", "same"],
  );
  const conflict = await run(`cd ~/build; { soon written cat log > /dev/null; echo mine > out/a; } |
    docker run --rm -i -v "$PWD/out:/out" busybox sh -c 'echo theirs > /out/a; echo written; cat' > log 2>&1 || echo $?
    tepui docker download out other > /dev/null; cat out/a other/a log`);
  expect(conflict).toMatch(/^125\nmine\ntheirs\n.*both changed \S+out\/a/s);
});

test(".dockerignore does not apply to a mount, and tepui docker mounts shows what .tepuiignore omits", async ({
  skip,
}) => {
  // Not in CI: the unit tests of uploads cover .tepuiignore.
  skip(!IS_THOROUGH);
  const list = (
    name: string,
  ) => `mkdir -p ~/${name}/tests; cd ~/${name}; touch .env tests/a; echo '*' > .dockerignore
    docker run --rm -v $PWD:/app:ro busybox sh -c 'cd /app; find . -type f | sort'`;
  await expectOnBoth(list("built"), ["./.dockerignore", "./.env", "./tests/a"]);
  const output = await run(
    `mkdir ~/own; printf 'tests\\n.env' > ~/own/.tepuiignore; ${list("own")}; tepui docker mounts`,
  );
  expect(output).toMatch(
    /^.\/.dockerignore\n.\/.tepuiignore\nPATH.*own\/.tepuiignore omits .env, tests\/\n/s,
  );
});

test("two CI runners with one token and one path each run their own checkout", async () => {
  const token = await cluster.member("ci", "shop", "developer");
  const [first, second] = [await cluster.connect("ci1", token), await cluster.connect("ci2", token)];
  const directory = join(cluster.workstation.home, "builds");
  for (const [commit, runner] of [first, second, first, second].entries()) {
    const job = `mkdir -p ${directory}; cd ${directory}; echo ${commit} > main
      docker run --rm -v $PWD:/src busybox cat /src/main`;
    expect(await runner.run(job)).toBe(`${commit}\n`);
  }
});

test("a stack's bind mounts are uploaded before its tasks start, and follow edits", async ({ skip }) => {
  // Not in CI: it repeats a case of Compose for a stack.
  skip(!IS_THOROUGH);
  const service = `{ image: busybox, init: true, ports: ["8080:80"], volumes: ["./www:/www:ro", "./start:/start:ro"], command: "sh /start" }`;
  await run(`mkdir -p ~/site/www; cd ~/site; echo first > www/index.html; echo 'exec httpd -f -p 80 -h /www' > start
    echo 'services: { web: ${service} }' > compose.yaml
    docker stack deploy --compose-file compose.yaml --detach=false site; soon first get /
    echo second > www/index.html; soon second get /; docker stack rm site`);
});

test("a database that both sides have changed is never merged, and every member finds it", async () => {
  const command = `sh -ec 'chown -R postgres $$PGDATA; echo "$$SQL" | /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups postgres --single postgres'`;
  const db = {
    image: "postgres:17-init",
    command,
    environment: ["SQL"],
    volumes: ["./data:/var/lib/postgresql/data"],
  };
  const directory = join(cluster.client.env.HOME ?? "", "pg");
  await cluster.workstation.write(join(directory, "compose.yaml"), JSON.stringify({ services: { db } }));
  // With its own timeout, a run that hangs fails with its statement and its output.
  const sql = (client: DockerClient, statement: string, path = directory) =>
    run(
      `cd ${path}; export SQL="${statement}"; timeout -k 5 90 docker compose up >&2; docker compose logs; docker compose down`,
      client,
    );
  const insert = (side: string) => `insert into notes select '${side}' from generate_series(1, 100)`;
  const rows = async (client: DockerClient, path?: string) =>
    /rows = "(.*?)"/.exec(
      await sql(client, "select string_agg(distinct side, ',') || ' ' || count(*) as rows from notes", path),
    )?.[1];
  const [local, remote] = [reference.client, cluster.client];
  await run(`docker compose down; cp -a data ${directory}`, local);
  await sql(local, `create table notes (side text); ${insert("first")}`);
  await sql(remote, insert("remote"));
  await sql(local, insert("local"));
  await expect(rows(remote)).rejects.toThrow(/never merged.*download --overwrite.*docker upload/);

  const lee = await cluster.connect("lee", await cluster.member("lee", "shop", "developer"));
  await lee.run(`mkdir ~/pg; cp ${directory}/compose.yaml ~/pg`);
  const [server] = cluster.masters;
  for (const [machine, daemon] of [
    ...cluster.servers.map((each) => [each, "agent"] as const),
    [assertDefined(server, "the master"), "services"] as const,
  ]) {
    await cluster.stop(machine, daemon, "SIGKILL");
    await cluster.start(machine, daemon);
  }

  expect(await eventually("the cluster to recover", () => rows(lee, "~/pg"), 60_000)).toBe(
    "first,remote 200",
  );

  await run(`tepui docker upload --yes ${directory}/data`);
  await sql(remote, insert("later"));
  await run(`tepui docker download --overwrite ${directory}/data`);
  expect(await rows(local)).toBe("first,later,local 300");
});

test("Compose reports a missing file, and mounts it once it exists", async ({ skip }) => {
  // Not in CI: it checks messages.
  skip(!IS_THOROUGH);
  const service = `{ image: busybox, command: "cat /etc/group", volumes: ["./group.conf:/etc/group"] }`;
  const up = (before: string) =>
    run(`mkdir -p ~/fresh; cd ~/fresh; ${before}; COMPOSE_PROGRESS=plain docker compose up 2>&1 || true`);
  const missing = await up(`echo 'services: { a: ${service} }' > compose.yaml`);
  expect(missing).toContain("fresh/group.conf does not exist, so it is mounted as an empty directory");
  expect(missing).toMatch(/image's file \/etc\/group: \S*fresh\/group.conf is a directory/);
  await up("echo mine:x:0: > group.conf");
  expect(await run("cd ~/fresh; docker compose logs; docker compose down")).toContain("mine:x:0:");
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
