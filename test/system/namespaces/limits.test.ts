// The team shop exhausts one resource after the other on a secured cluster, while bank serves and deploys.
// Guards: nothing beyond test/unit/api/auth/open-streams.test.ts.
import { expect, onTestFinished, test, vi } from "vitest";
import type { Daemon } from "../../machines/machine.ts";
import { asAdmin, bank, cluster, POLL, refusal, shop, useTwoTeams } from "./two-teams.ts";

useTwoTeams("--max store=2 --max memory=64M");

test("configs fill only the namespace's share of the store", async () => {
  const create =
    "head -c 370000 /dev/urandom | base64 > file; for i in $(seq 9); do docker config create c$i file; done";
  expect(await refusal(`set -e; ${create}`)).toContain("Namespace 'shop' has reached its limit in the store");
  expect(await refusal("printf sesame | tepui secret set shop/password")).toContain("--max store=");
  expect(await shop.run("tepui namespace show shop")).toMatch(/^store +2 MB +2\.\d+ MB$/m);
  await bank.run("echo text | docker config create small -");
  await shop.run("docker config rm $(docker config ls -q); echo text | docker config create small -");
});

test("a container without limits gets those of its namespace, and cannot ask for more", async () => {
  await shop.shell(
    "docker run --name hog --memory-reservation 16m busybox sh -c 'x=$(yes | head -c 200000000)'",
  );
  expect(await shop.run("docker inspect -f '{{.State.OOMKilled}}' hog")).toBe("true\n");
  expect(await refusal("docker run --pids-limit -1 busybox true")).toContain("at most 8192 processes");
  expect(await refusal("docker run --memory-reservation 16m --memory 1g busybox true")).toContain(
    "limit memory",
  );
  await shop.run("docker run -d --init --name large --memory 96m busybox sleep 600");
  expect(await refusal("docker update --memory 1g --memory-swap 1g large")).toContain("limit memory");
  await shop.run("docker rm -f large");
});

test("the streams and sessions of a removed member end, and those of others stay", async () => {
  await shop.run(
    "tepui service run idle --image busybox --mem 16 -- 'trap exit TERM; sleep 600 & echo $! > /pid; wait'",
  );
  const env = await cluster.member("max", "shop", "developer");
  const curl = "curl -sSN --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
  const scripts = [
    "tepui exec idle -- sh -c 'echo open; sleep 600'",
    `${curl} -i -H 'Accept: text/event-stream' https://${cluster.servers[0]?.address}:5059/v2/events`,
    `${curl} -L --location-trusted --json '{"type": "SUBSCRIBE"}' https://${cluster.servers[0]?.address}:5050/api/v1`,
  ];
  const open = (name: string, script: string, variables: typeof env) =>
    cluster.workstation.start(name, ["sh", "-c", `${script}; echo; echo ended`], { env: variables });
  const removed = scripts.map((script, at) => open(`max-${at}`, script, env));
  const kept = scripts.map((script, at) => open(`kim-${at}`, script, shop.env));
  const logs = (sessions: readonly Daemon[]) => sessions.map((each) => each.log());
  const isOpen = expect.stringMatching(/^(?!.*^ended$).*(open|200 OK|SUBSCRIBED)/ms);
  await expect.poll(() => logs([...removed, ...kept]), POLL).toEqual(Array(6).fill(isOpen));
  expect(await asAdmin("tepui tokens list")).toMatch(/ shop:max .* admin$/m);
  await asAdmin("tepui namespace remove-member shop max");
  await expect.poll(() => logs(removed), POLL).toEqual(Array(3).fill(expect.stringMatching(/^ended$/m)));
  expect(logs(kept)).toEqual(Array(3).fill(isOpen));
});

/** Lowers limits of shop for one test. */
async function lower(limits: Readonly<Record<string, number>>): Promise<void> {
  const flags = (format: (value: number) => number | string) =>
    Object.entries(limits)
      .map(([name, value]) => `--max ${name}=${format(value)}`)
      .join(" ");
  await asAdmin(`tepui namespace update shop ${flags((value) => value)}`);
  onTestFinished(async () => {
    await asAdmin(
      `tepui namespace update shop ${flags(() => "none")}; tepui namespace update shop --max defaults`,
    );
  });
}

const reached = (limit: string) => `Namespace 'shop' has reached its limit ${limit}`;
const why = async (name: string) => (await shop.shell(`tepui why ${name}`)).stdout;
const used = async () => JSON.parse(await shop.run("tepui namespace show --json")).used;
const SLEEP = "--image busybox --mem 16 -- 'trap exit TERM; sleep 600 & wait'";

test("limit share: a service that asks for more than the cluster has leaves room for others", async () => {
  await shop.run(`tepui service run all --detach --instances 13 ${SLEEP.replace("16", "1000")}`);
  await expect.poll(() => why("all"), POLL).toContain("limit share, 80% of the cluster");
  await expect.poll(async () => (await used()).share, POLL).toBeGreaterThanOrEqual(73);
  await bank.run("tepui job run --name large --image busybox --mem 1000 -- true");
  await shop.run("tepui service rm all");
});

test("limit burst: the kernel kills the namespace's container that is above its request", async () => {
  await lower({ burst: 16 });
  const app = {
    id: "/shop/greedy",
    cmd: "x=$(yes | head -c 200000000)",
    cpus: 0.1,
    mem: 16,
    resourceLimits: { mem: 64 },
    backoffSeconds: 300,
    container: { docker: { image: "busybox" } },
  };
  await shop.run(`echo '${JSON.stringify(app)}' > app.json; tepui service apply -d app.json`);
  await expect.poll(() => why("greedy"), POLL).toContain(reached("burst (16 MB per agent)"));
  await shop.run("tepui service rm greedy");
  await shop.shell(`docker run --name burst --memory-reservation 16m busybox sh -c '${app.cmd}'`);
  const [atOwnLimit, atBurst] = (await shop.run("docker inspect -f '{{.State.Error}}' hog burst")).split(
    "\n",
  );
  expect([atOwnLimit, atBurst]).toEqual(["", expect.stringContaining("burst (16 MB per agent)")]);
  await shop.run("docker rm burst");
});

test("limit processes: containers on one agent share it, also after the agent restarts", async () => {
  await lower({ processes: 40 });
  await shop.run("docker volume create pin");
  const run = (name: string) => `docker run -d --name ${name} -v pin:/pin busybox sh -c`;
  await shop.run(`${run("quiet")} 'exec sleep 600'`);
  for (const server of cluster.servers) {
    await cluster.stop(server, "agent");
    await cluster.start(server, "agent");
  }
  await vi.waitFor(() => shop.run("docker exec quiet true"), POLL);
  await shop.run(`${run("forks")} 'sh -c "while :; do sleep 600 & done"; exec sleep 600'`);
  await expect.poll(() => shop.run("docker logs forks 2>&1"), POLL).toContain("can't fork");
  expect((await shop.run("docker top forks")).trim().split("\n").length).toBeLessThanOrEqual(41);
  await expect.poll(used, POLL).toMatchObject({
    processes: expect.toSatisfy((count) => count > 30),
    pids: expect.toSatisfy((count) => count > 20),
    burst: 0,
  });
  expect(await refusal(`${run("third")} true`)).toContain(reached("processes (40 per agent)"));
  await bank.run(
    "tepui job run --name forks --image busybox --mem 32 -- 'for i in $(seq 60); do sleep 1 & done; wait'",
  );
  await shop.run("docker rm -f quiet forks third; docker volume rm pin");
});

test("limit pids: the status of a failed task names it", async () => {
  await lower({ pids: 20 });
  const forks = "tepui run --image busybox --mem 32 -- 'for i in $(seq 30); do sleep 5 & done'";
  await expect.poll(async () => (await shop.shell(forks)).stderr, POLL).toContain("pids (20 per container)");
});

/** Resolves when a new container waits at the limit. */
async function runAtLimit(name: string, limit: string): Promise<void> {
  cluster.workstation.start(name, ["docker", "run", "--name", name, "busybox", "true"], { env: shop.env });
  await expect.poll(() => why(name), POLL).toContain(reached(limit));
}

const statusOf = async (name: string) =>
  (await shop.run(`docker inspect -f '{{.State.Status}}' ${name}`)).trim();

test("limit tasks: containers, services and jobs wait", async () => {
  await lower({ tasks: 0 });
  await runAtLimit("queued", "tasks (0)");
  await shop.run(
    `tepui service run waiting --detach ${SLEEP}; tepui job run --name later --detach --image busybox --mem 16 -- true`,
  );
  for (const name of ["waiting", "later"])
    await expect.poll(() => why(name), POLL).toContain(reached("tasks (0)"));
  const followed = cluster.workstation.start(
    "followed",
    "tepui job run --name followed --image busybox --mem 16 -- true".split(" "),
    { env: shop.env },
  );
  await expect.poll(() => followed.log(), POLL).toContain(reached("tasks (0)"));
  await asAdmin("tepui namespace update shop --max tasks=100");
  await expect.poll(() => shop.run("tepui job runs later"), POLL).toMatch(/succe/i);
  await expect.poll(() => statusOf("queued"), POLL).toBe("exited");
  await shop.run("tepui service rm waiting; docker rm queued");
});

test("limits addresses and host-ports", async () => {
  await lower({ addresses: 0, "host-ports": 0 });
  await runAtLimit("addressed", "addresses (0)");
  await shop.run("docker rm -f addressed; docker run --rm --network none busybox true");
  await asAdmin("tepui namespace update shop --max addresses=100");
  const app = {
    id: "/shop/ports",
    cmd: "sleep 600",
    cpus: 0.1,
    mem: 16,
    networks: [{ mode: "container", name: "cluster" }],
    container: { docker: { image: "busybox" }, portMappings: [{ containerPort: 80, hostPort: 0 }] },
  };
  await shop.run(`echo '${JSON.stringify(app)}' > app.json; tepui service apply --detach app.json`);
  await expect.poll(() => why("ports"), POLL).toContain(reached("host-ports (0)"));
  await shop.run("tepui service rm ports");
});

const CURL = "curl -sSN --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN -L --location-trusted";
const urlOf = (port: number, path: string) => `https://${cluster.servers[0]?.address}:${port}${path}`;

test("limits frameworks and tokens", async () => {
  await lower({ frameworks: 0, tokens: (await used()).tokens });
  const framework_info = {
    user: "nobody",
    name: "own",
    roles: ["shop"],
    capabilities: [{ type: "MULTI_ROLE" }],
  };
  const call = JSON.stringify({ type: "SUBSCRIBE", subscribe: { framework_info } });
  expect(
    await shop.run(`${CURL} --max-time 20 --json '${call}' ${urlOf(5050, "/api/v1/scheduler")}`),
  ).toContain(reached("frameworks (0)"));
  await expect(cluster.member("sam", "shop", "viewer")).rejects.toThrow(reached("tokens"));
  await cluster.member("sam", "bank", "viewer");
});

test("limits store and stores: a member's own key-value stores", async () => {
  await lower({ stores: 1 });
  const put = (store: string, key: string) =>
    `printf '{"put": {"${key}": "%s"}}' $(head -c 600000 /dev/urandom | base64 -w0) |
      ${CURL} --json @- '${urlOf(5050, `/tepui/v1/stores/${store}`)}'`;
  const fill = ["a", "b", "c"].map((key) => put("own", key)).join("\n");
  expect(await shop.run(fill)).toContain('"isFull":true');
  expect(await shop.run(put("own", "d"))).toMatch(/too-large.*reached its limit store \(2 MB\)/);
  expect(await shop.run(put("own?reserve", "d"))).toContain("revision");
  expect(await shop.run(put("own?reserve", "e"))).toContain("too-large");
  expect(await shop.run(put("second", "a"))).toContain(reached("stores (1 per member)"));
  expect((await used()).stores).toBe(1);
  expect(await bank.run(fill)).not.toContain("isFull");
  await shop.run(`${CURL} -f -X DELETE ${urlOf(5050, "/tepui/v1/stores/own")}`);
  expect(await shop.run(put("second", "a"))).toContain("revision");
});

test("limit kubernetes", async () => {
  await asAdmin(`tepui namespace create platform --max kubernetes=0 --allow privileged --allow root=all \\
    --allow plain-processes --allow host-network --allow host-mounts=/`);
  await expect(asAdmin("tepui kubernetes create dev --namespace platform")).rejects.toThrow(
    "Namespace 'platform' has reached its limit kubernetes (0)",
  );
  await asAdmin("tepui namespace rm platform");
});

test("limit requests: masters, agents and the services respond with 429, and Tepui's and Docker's CLI wait", async () => {
  await lower({ requests: 2 });
  for (const url of [
    urlOf(5050, "/tepui/v1/namespaces"),
    urlOf(5051, "/containers"),
    urlOf(5059, "/v2/apps"),
  ]) {
    const flood = `${CURL} -i -Z --parallel-immediate '${url}?n=[1-60]'`;
    await expect
      .poll(() => shop.run(flood), POLL)
      .toMatch(/retry-after: 1.*limit requests \(2 per second\)/is);
    expect(await bank.run(flood)).not.toContain("429 Too");
  }
  await shop.run("tepui service ls; for i in $(seq 15); do docker ps; done");
});

test("limit streams: a further request waits until a stream ends", async () => {
  await lower({ streams: 2 });
  const events = `exec ${CURL} -i -H 'Accept: text/event-stream' ${urlOf(5059, "/v2/events")}`;
  const streams = [0, 1].map((at) =>
    cluster.workstation.start(`stream-${at}`, ["sh", "-c", events], { env: shop.env }),
  );
  // An earlier test has left a stream open.
  for (const stream of streams) await expect.poll(() => stream.log(), POLL).toMatch(/200 OK|429 Too/);
  await expect
    .poll(() => shop.run(`${CURL} ${urlOf(5059, "/v2/apps")}`), POLL)
    .toContain(reached("streams (2 per server)"));
  const listed = shop.run("tepui service ls");
  await bank.run("tepui service ls");
  await Promise.all([listed, ...streams.map((stream) => stream.stop())]);
});

test("doctor advises a namespace that lacks limits, and --max defaults adds them", async () => {
  const advice = async () => {
    const { stdout } = await cluster.workstation.shell("tepui doctor cluster --json", { env: cluster.admin });
    return (JSON.parse(stdout).findings as { check: string }[]).filter(({ check }) => check === "limits");
  };
  await asAdmin("tepui namespace update shop --max tasks=none");
  expect(await advice()).toMatchObject([
    { status: "warning", commands: ["tepui namespace update shop --max defaults"] },
  ]);
  expect(await asAdmin("tepui namespace update shop --max defaults")).toMatch(/^store +2 MB/m);
  expect(await advice()).toMatchObject([{ status: "ok" }]);
  expect(await asAdmin("tepui namespace update bank --max store=300 2>&1")).toContain("add up to 302 MB");
});

test("tasks that write without end are stopped", async () => {
  const app = {
    id: "/shop/flood",
    cmd: "sleep 3; while :; do cat /dev/zero >> /flood; sleep 0.2; done",
    instances: 3,
    cpus: 0.1,
    mem: 32,
    disk: 5,
    backoffSeconds: 300,
    constraints: [["hostname", "UNIQUE"]],
    container: { docker: { image: "busybox" } },
  };
  await shop.run(`echo '${JSON.stringify(app)}' > app.json; tepui service apply app.json`);
  await expect
    .poll(async () => (await shop.shell("tepui why flood")).stdout, POLL)
    .toMatch(/Evicted|Disk usage exceeds/);
  await shop.run("tepui service rm flood");
});

test("on full disks, the masters use their reserves and accept only deletions", async () => {
  const onServers = (script: string) => Promise.all(cluster.servers.map((server) => server.run(script)));
  // The value that a secret has already needs no write.
  const setSecret = "date +%N | tepui secret set bank/password";
  await onServers("cd /var/lib/tepui; for _ in 1 2; do cat /dev/zero >> filler; sync; done; true");
  await expect.poll(async () => (await bank.shell(setSecret)).stderr, POLL).toContain("only deletions");
  // More than the log has preallocated.
  await asAdmin(`for key in a b c; do
    printf '{"put": {"%s": "%s"}}' $key $(head -c 600000 /dev/urandom | base64 -w0) | curl -sSfL --location-trusted \\
      --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY --json @- 'https://${cluster.servers[0]?.address}:5050/tepui/v1/stores/bulk?reserve'
    done`);
  const reserves = await onServers("stat -c %s /var/lib/tepui/master/reserve");
  for (const bytes of reserves) expect(Number(bytes)).toBeLessThan(64 * 1024 * 1024);
  expect(await refusal("tepui run --image busybox --mem 16 -- true")).toContain("only deletions");
  // The agents share those disks, and may have noticed first.
  expect(await refusal("tepui volume create data")).toMatch(/only deletions|cannot launch tasks/);
  const instance = () => shop.run("tepui exec idle -- sh -uc 'echo $MESOS_TASK_ID'");
  const killed = await instance();
  await shop.shell("tepui exec idle -- sh -c 'kill $(cat /pid)'");
  await vi.waitFor(async () => expect(await instance()).not.toBe(killed), POLL);
  // A framework learns of it with its next write.
  await shop.run("tepui service scale idle 0");
  expect(await refusal("tepui service scale idle 1")).toContain("only deletions");
  await shop.run("tepui service rm idle");
  const { members } = JSON.parse(await asAdmin("tepui members list --json"));
  expect(members).toMatchObject(Array(3).fill({ answers: true }));

  await onServers("rm /var/lib/tepui/filler");
  await vi.waitFor(
    () => bank.run(`${setSecret}; tepui job run --name probe --image busybox --mem 16 -- true`),
    POLL,
  );
});
