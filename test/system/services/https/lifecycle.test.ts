// The HTTP ingress with the real Traefik, Pebble, Django and HAProxy, on three hosts under load. Each test continues from the previous one.
// Guards: nothing beyond test/common/services/https.test.ts.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { storeStandIns } from "../../../images/stand-in.ts";
import { traefikStandIn } from "../../../images/tools.ts";
import { rotateCa } from "../../../machines/keys.ts";
import type { Daemon, Environment, Machine } from "../../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../../machines/setup-cluster.ts";
import { eventually } from "../../../support/cluster.ts";
import { ensurePrograms } from "../../../support/programs.ts";
import { HTTP_PORT, startBalancer, TCP_PORT } from "./balancer.ts";
import { Pebble } from "./programs.ts";
import type { Visit } from "./visitors.ts";

const SHORT_LIFETIME_SECONDS = 90;
const HOSTS = [
  "shop.example.com",
  "api.example.com",
  "grpc.example.com",
  "blog.example.com",
  "www.blog.example.com",
];
const OVER_TCP = `curl -sS --cacert roots.pem --connect-to ::127.0.0.1:${TCP_PORT}`;
const ISSUED = "Issued certificate serial";

let cluster: SetupCluster;
let pebble: Pebble;
let kim: Environment;
let operator: Environment;
let visitors: Daemon;
/** It is neither drained nor powered off. */
let survivor: Machine;

function run(script: string, env = cluster.admin): Promise<string> {
  return cluster.workstation.run(script, { env });
}

async function servicesLeader(): Promise<Machine> {
  const { frameworks } = await cluster.get<{ frameworks: { name: string; webui_url: string }[] }>(
    "/frameworks",
  );
  const { hostname } = new URL(frameworks.find(({ name }) => name === "marathon")?.webui_url ?? "");
  return assertDefined(
    cluster.servers.find(({ address }) => address === hostname),
    "the leader's machine",
  );
}

/** The serial number of the verified certificate that a proxy presents. */
function serialAt({ address }: Machine, host: string): Promise<string> {
  const connect = `openssl s_client -connect ${address}:443 -servername ${host} -verify_hostname ${host} -CAfile roots.pem`;
  return run(`set -o pipefail; ${connect} -verify_return_error </dev/null | openssl x509 -noout -serial`);
}

async function proxyTasks(): Promise<readonly string[]> {
  const { tasks } = await cluster.get<{ tasks: { id: string; state: string }[] }>("/tasks?limit=1000");
  return tasks
    .flatMap(({ id, state }) => (state === "TASK_RUNNING" && id.includes(".traefik.") ? id : []))
    .sort();
}

function visitsSince(wallMs: number): readonly Visit[] {
  const lines = visitors.log().match(/^\{.*\}$/gm) ?? [];
  return lines.map((line): Visit => JSON.parse(line)).filter(({ endedAt }) => endedAt >= wallMs);
}

/** @returns the visits that failed during the action or just after it */
async function failuresDuring(action: () => Promise<unknown>): Promise<readonly Visit[]> {
  const startedAt = Date.now();
  await action();
  const endedAt = Date.now();
  const kinds = () => new Set(visitsSince(endedAt + 1_000).map(({ kind }) => kind));
  await eventually("visits of all kinds", () => kinds().size === 6, undefined, visitors.log);
  return visitsSince(startedAt).filter(({ error }) => error !== undefined);
}

beforeAll(async () => {
  await ensurePrograms(["pebble", "openssl", "curl", "prometheus", "haproxy", "gunicorn", "django-admin"]);
  cluster = await startSetupCluster({
    ports: "[80-80,443-443,31000-32000]",
    async prepare(site, production) {
      await storeStandIns(join(site.directory, "registry"), [await traefikStandIn()]);
      // The servers have an HTTPS_PROXY.
      await site.workstation.run(
        `sed -i '/^\\[Service\\]/a Environment=NO_PROXY=${site.workstation.address}' ${production}/*/tepui-services.service`,
      );
    },
  });
  const leader = await servicesLeader();
  survivor = assertDefined(
    cluster.servers.find((each) => each !== leader),
    "another machine",
  );
  pebble = await Pebble.install(cluster.workstation, survivor.address);
  await pebble.start(SHORT_LIFETIME_SECONDS);
  await run("tepui namespace create shop --max share=100");
  kim = await cluster.member("kim", "shop", "developer");
  operator = await cluster.user("olga", "operator");
});

afterAll(() => cluster?.destroy());

test("two commands put a site on HTTPS, with one certificate for all proxies", async () => {
  const balancer = `--proxy-protocol ${cluster.workstation.address} --trusted-proxies ${cluster.workstation.address}/32`;
  await run(`timeout 120 tepui ingress --http --acme ops@example.com ${pebble.flags} ${balancer}`);
  await run("tepui service run --name web --image nginx -p 80 -n 3 --host Shop.Example.com.", kim);
  const serials = await Promise.all(cluster.servers.map((each) => serialAt(each, "shop.example.com")));
  expect(new Set(serials).size).toBe(1);
  expect(pebble.count(ISSUED)).toBe(1);
  const curl = `curl -sSiL --cacert roots.pem --connect-to ::${survivor.address}:`;
  expect(await run(`${curl} http://shop.example.com`)).toMatch(/Location: https:.*Welcome to nginx/s);
  expect(await run("tepui upgrade check --json || true")).toContain('"ingress"');
  await pebble.start(90 * 86_400);
});

test("Django behind a balancer is served when it is scaled from 1 to 2, and sees its visitors", async () => {
  const app = {
    id: "/blog",
    mem: 256,
    cpus: 0.1,
    cmd: `exec gunicorn --pythonpath ${import.meta.dirname} --threads 4 --bind $BIND:$PORT0 django_site`,
    env: { BIND: "127.0.0.1", PYTHONDONTWRITEBYTECODE: "1" },
    portDefinitions: [{ port: 0 }],
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/", intervalSeconds: 1, delaySeconds: 0 }],
    labels: {
      TEPUI_REDIRECT_FROM: "www.blog.example.com",
      "traefik.http.routers.blog.rule": "Host(`blog.example.com`)",
      "traefik.http.routers.blog.middlewares": "office",
      "traefik.http.middlewares.office.ipallowlist.sourcerange": "127.0.0.1",
    },
  };
  await cluster.workstation.write(join(cluster.workstation.home, "blog.json"), JSON.stringify(app));
  await startBalancer(cluster.workstation, cluster.servers);
  await expect(run("tepui service apply blog.json", operator)).rejects.toThrow(
    /not served: .*no usable instance/,
  );
  expect(await run("tepui why blog || true", operator)).toContain("its connections are refused");
  await run("tepui service update blog -e BIND=0.0.0.0 && tepui service scale blog 2", operator);
  // Traefik's first health check comes after one interval.
  await sleep(2_000);
  expect(await run(`${OVER_TCP} -H 'X-Forwarded-For: 192.0.2.1' https://blog.example.com`)).toBe("127.0.0.1");
  const overHttp = `curl -sS --connect-to ::127.0.0.1:${HTTP_PORT} http://blog.example.com`;
  expect(await run(overHttp)).toBe(`127.0.0.1, ${cluster.workstation.address}`);
  const direct = `curl -sSk --connect-to ::${survivor.address}: -H 'X-Forwarded-For: 127.0.0.1' https://blog.example.com`;
  expect(await survivor.run(`env -u HTTPS_PROXY ${direct}`)).toBe("Forbidden");
  expect(await run(`${OVER_TCP} -i 'https://www.blog.example.com/a?b'`)).toMatch(
    /301.*location: https:\/\/blog.example.com\/a\?b/is,
  );
});

test("a label shows the maintenance page, and each team gets its own access log", async () => {
  const collector =
    'require("net").createServer((socket) => socket.pipe(process.stdout, { end: false })).listen(5140)';
  const syslog = cluster.workstation.start("syslog", [process.execPath, "-e", collector]);
  await eventually("forwarding", () =>
    run(`tepui log-forwarding syslog+tcp://${cluster.workstation.address}:5140`),
  );
  const visit = (host: string) =>
    run(`${OVER_TCP} -i -u kim:hidden 'https://${host}.example.com/?token=hidden'`);
  await run("tepui service update web --label 'TEPUI_MAINTENANCE=Back at <ten>'", kim);
  expect(await visit("shop")).toMatch(/503.*retry-after.*Back at &#60;ten/is);
  await run("tepui service update web --label-rm TEPUI_MAINTENANCE", kim);
  expect([await visit("blog"), await visit("shop")].join()).toMatch(/ 200.* 200.*nginx/s);
  const forwarded = /shop\.web .*"client":"127.0.0.1".*"status":200/;
  await eventually("the forwarded line", () => forwarded.test(syslog.log()), undefined, syslog.log);
  const own = await run("tepui logs web --access", kim);
  expect(own).toMatch(/127.0.0.1 GET shop.example.com\/ 503 .*\n.* 127.0.0.1 GET shop.example.com\/ 200 /);
  expect(own).not.toContain("blog");
  expect(await run("tepui service logs blog --access", operator)).toContain("GET blog.example.com/ 403");
  expect(syslog.log() + (await run("tepui service logs http-ingress 2>&1"))).not.toContain("hidden");
  await run("tepui log-forwarding --remove");
});

test("a file adds WebSocket and gRPC routes", async () => {
  const { home } = cluster.workstation;
  const app = {
    id: "/api",
    instances: 3,
    mem: 256,
    cpus: 0.1,
    args: [process.execPath, join(import.meta.dirname, "application.ts")],
    env: { ORDERS: join(home, "orders") },
    portDefinitions: [{ port: 0 }, { port: 0 }],
    healthChecks: [{ protocol: "MESOS_HTTP", path: "/", intervalSeconds: 2, delaySeconds: 0 }],
    labels: {
      "traefik.http.routers.api.rule": "Host(`api.example.com`)",
      "traefik.http.routers.api.service": "api",
      "traefik.http.services.api.loadbalancer.server.port": "index:0",
      "traefik.http.routers.grpc.rule": "Host(`grpc.example.com`)",
      "traefik.http.routers.grpc.service": "grpc",
      "traefik.http.services.grpc.loadbalancer.server.port": "index:1",
      "traefik.http.services.grpc.loadbalancer.server.scheme": "h2c",
    },
  };
  await cluster.workstation.write(join(home, "api.json"), JSON.stringify(app));
  await run("tepui service apply api.json", operator);
  const addresses = new Set([survivor, ...cluster.servers].map(({ address }) => address));
  const script = join(import.meta.dirname, "visitors.ts");
  visitors = cluster.workstation.start("visitors", [process.execPath, script, ...addresses]);
  expect(await failuresDuring(async () => undefined)).toEqual([]);
});

test("a release and a mistyped label lose no request", async () => {
  const failures = await failuresDuring(async () => {
    const typo = "tepui service update web --label traefik.http.routers.host-1.prority=1";
    await expect(run(typo, kim)).rejects.toThrow('did you mean "priority"');
    await run("tepui service update api -e VERSION=2", operator);
  });
  expect(failures).toEqual([]);
});

test("a renewal reaches every proxy without a restart", async () => {
  const before = await proxyTasks();
  expect(before).toHaveLength(3);
  const isRenewed = async ({ address }: Machine) => {
    const connect = `openssl s_client -connect ${address}:443 -servername shop.example.com </dev/null`;
    return await run(`${connect} | openssl x509 -noout -checkend 86400`);
  };
  const failures = await failuresDuring(() =>
    eventually(
      "the renewal",
      () => Promise.all(cluster.servers.map(isRenewed)),
      SHORT_LIFETIME_SECONDS * 1_000,
    ),
  );
  expect(failures).toEqual([]);
  expect(await proxyTasks()).toEqual(before);
  expect(pebble.count(ISSUED)).toBe(1 + HOSTS.length);
});

test("after a rotation of the CA, the proxies still get a release", async () => {
  const failures = await failuresDuring(async () => {
    await rotateCa(cluster);
    // Open connections outlast a rotation.
    const leader = await servicesLeader();
    await cluster.stop(leader, "services");
    await cluster.start(leader, "services");
    await run("tepui service update web --image nginx:alpine", kim);
  });
  expect(failures).toEqual([]);
  expect(await run("tepui why web", kim)).toContain("no problem found");
});

test("a revoked token is reported and holds releases back, until the admin updates the proxies in place", async () => {
  const before = await proxyTasks();
  const { tokens } = await cluster.get<{ tokens: { id: string; principal: string }[] }>("/tepui/v1/tokens");
  const failures = await failuresDuring(async () => {
    await run(
      `tepui tokens revoke ${tokens.find(({ principal }) => principal === "tepui-http-ingress")?.id}`,
    );
    const problems = async () => JSON.stringify(await cluster.get("/tepui/v1/history/problems"));
    await eventually(
      "the problem",
      async () => (await problems()).includes("stopped fetching routes"),
      60_000,
    );
    expect(await run("tepui doctor cluster || true")).toContain("has stopped fetching routes");
    await expect(run("tepui service restart web", kim)).rejects.toThrow(
      "visitors of /shop/web would get errors",
    );
    await run("tepui ingress --http");
  });
  expect(failures).toEqual([]);
  expect((await proxyTasks()).filter((id) => !before.includes(id))).toHaveLength(3);
  expect(pebble.count(ISSUED)).toBe(1 + HOSTS.length);
});

test("a team's Prometheus gets the requests of only its hosts", async () => {
  const scrape = `curl -sf --cacert $TEPUI_CA -H "Authorization: Bearer $TEPUI_TOKEN" https://${survivor.address}:5059/v2/ingress/metrics`;
  const text = await eventually("the series", async () => {
    const all = await run(`${scrape} | tee metrics.txt`, kim);
    return (
      /^traefik_router_requests_total\{namespace="shop",.*host="shop.example.com".*code="200"\} [1-9]/m.test(
        all,
      ) && all
    );
  });
  expect(text).toMatch(/^traefik_router_request_duration_seconds_bucket\{.*le="\+Inf"\} [1-9]/m);
  await run("promtool check metrics < metrics.txt");
  expect(text).not.toMatch(/api\.example|grpc/);
  expect(await run(scrape, operator)).toContain('host="grpc.example.com"');
});

test("a host whose DNS record leads elsewhere fails the command, and why explains it", async () => {
  await pebble.setAddress("lost.example.com", cluster.workstation.address);
  const command = "tepui service run --name lost --image nginx -p 80 --host lost.example.com";
  await expect(run(command, kim)).rejects.toThrow(/its site is not served: .*the last order failed/);
  expect(await run("tepui why lost || true", kim)).toMatch(
    /certificate: lost.example.com has no.*next attempt/s,
  );
  await run("tepui service rm lost", kim);
});

test("the sites stay up through a restore, and the proxies get the next release", async () => {
  const { servers, workstation } = cluster;
  const [data, backup] = ["/var/lib/tepui/master", join(workstation.home, "backup")];
  const failures = await failuresDuring(async () => {
    await survivor.run(`tepui log export ${data} ${backup}`);
    await run("tepui service update web -e AFTER=backup", kim);
    for (const daemon of ["services", "master"] as const)
      await Promise.all(servers.map((server) => cluster.stop(server, daemon)));
    const restore = `rm -r ${data} && tepui restore ${backup} --keep-tokens --config /etc/tepui-master/master.json`;
    await Promise.all(servers.map((server) => server.run(restore)));
    for (const daemon of ["master", "services"] as const)
      for (const server of servers) await cluster.start(server, daemon);
    await eventually(
      "a release",
      () => run("timeout 60 tepui service update web -e AFTER=restore", kim),
      90_000,
    );
  });
  expect(failures).toEqual([]);
  expect(pebble.count(ISSUED)).toBe(1 + HOSTS.length);
});

test("an admin replaces the ACME account's key, and a team a leaked certificate", async () => {
  const serials = () => Promise.all(cluster.servers.map((each) => serialAt(each, "shop.example.com")));
  const [leaked = ""] = await serials();
  expect(await run("tepui ingress --http --new-acme-key")).toContain("the ACME account has a new key");
  expect(await run("tepui service renew web shop.example.com --revoke", kim)).toContain(
    "the old one is revoked",
  );
  expect(await serials()).not.toContain(leaked);
  expect(await pebble.statusOf(leaked.trim().replace("serial=", ""))).toMatchObject({ Status: "Revoked" });
});

test("a drain loses no request, and a power loss costs requests for three seconds at most", async () => {
  const leader = await servicesLeader();
  const [drained, victim] = cluster.servers
    .filter((each) => each !== survivor)
    .toSorted((a, b) => Number(a === leader) - Number(b === leader));
  expect(await failuresDuring(() => run(`tepui agents drain ${drained?.hostname} --wait 120`))).toEqual([]);
  expect(await run("tepui service show api")).toContain(victim?.hostname);
  await victim?.run("ip link set eth0 down");
  const lostAt = Date.now();
  await victim?.powerOff();
  await sleep(20_000);
  const visits = visitsSince(lostAt);
  // A visitor that was connected to the lost machine's own proxy waits for its own timeout.
  const failed = visits.filter(
    ({ error, startedAt }) => error !== undefined && (error !== "timeout" || startedAt > lostAt),
  );
  expect(failed.filter(({ startedAt }) => startedAt > lostAt + 3_000)).toEqual([]);
  expect(failed.filter(({ startedAt, endedAt }) => endedAt - startedAt > 5_000)).toEqual([]);
  expect(visits.length).toBeGreaterThan(200);
  const orders = (await run("cat orders")).trim().split("\n");
  expect(new Set(orders).size).toBe(orders.length);
}, 300_000);
