// The services' side of the HTTP ingress. The test plays the proxy, and every ACME order fails, because the server is the test's master.
// Guards: access.
import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { SiteList } from "../../../src/frameworks/services/api/handlers/ingress.ts";
import { SYNC_PATH, type SyncResponse } from "../../../src/frameworks/services/ingress/http/protocol.ts";
import { labelsOfSettings } from "../../../src/frameworks/services/ingress/http/proxy-spec.ts";
import { writeBundle } from "../../../src/host/bundle/write-bundle.ts";
import { siteCertificate } from "../../unit/frameworks/services/https/site-certificates.ts";
import { clusterTests, IS_IN_PROCESS } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const KEY = "key-of-the-proxies";
const RUN = "service run --cpus 0.1 --mem 32 -p 8000";
const RULE = "traefik.http.routers.host-1.rule";
const series = ["shop_web__host-1", "bank_web__host-1"].map((router) => ({
  router,
  metric: "traefik_router_requests_total",
  label: "200",
  value: 7,
}));

let kim: User;
let lee: User;
let viewer: User;
let shopPem: string;
let report = { key: KEY, taskId: "", revision: "", loadedAt: 0, errors: [], series };
let isSyncing = false;

async function sync(): Promise<SyncResponse> {
  const response: SyncResponse = JSON.parse(await viewer.post(SYNC_PATH, report));
  report = { ...report, loadedAt: response.time };
  return response;
}

async function keepSyncing(): Promise<void> {
  for (isSyncing = true; isSyncing; await sleep(1_000)) await sync().catch(() => undefined);
}

async function servedNames(): Promise<readonly string[]> {
  const { certificates = [] } = (await sync()).routes ?? {};
  return certificates.map(({ certFile }) => String(new X509Certificate(certFile).subjectAltName));
}

const test = clusterTests({}, async (cluster) => {
  for (const name of ["bank", "shop"]) await cluster.createNamespace(name, "--max share=100");
  [kim, lee] = [await cluster.member("kim", "shop"), await cluster.member("lee", "bank")];
  viewer = cluster.withToken(await cluster.admin.run("tokens create eve --role viewer"));
  shopPem = await siteCertificate(["shop.example.com"]);
  cluster.beforeDestroy(async () => {
    isSyncing = false;
  });
});

test("--host fails without a proxy, and why says so", async () => {
  const output = await kim.fails(`${RUN} --name web --host shop.example.com -- sleep 9000`);
  expect(output).toContain("/shop/web is deployed, but its site is not served: no proxy serves the routes");
  await until(async () => expect((await kim.attempt("why web")).output).toContain("proxy: no proxy serves"));
  await kim.run("service rm web");
});

test.real("a team's own certificate reaches the proxies", async ({ admin, apis }) => {
  await admin.run("secret set http-ingress/key", KEY);
  const settings = { release: "1", acme: "ops@example.com", acmeDirectory: `http://${apis[0]}/no-acme` };
  const containers = [
    { name: "proxy", exec: { command: { shell: "sleep 9000" } }, resources: { cpus: 0.1, mem: 32 } },
  ];
  await admin.run("service apply -", { id: "/http-ingress", labels: labelsOfSettings(settings), containers });
  await kim.run("secret set Tls", shopPem);
  const updating = kim.start(`${RUN} --name web --host shop.example.com --certificate Tls -- sleep 9000`);
  await until(async () => expect(await servedNames()).toEqual(["DNS:shop.example.com"]));
  const { instances } = JSON.parse(await admin.get("/v2/pods/http-ingress::status"));
  report = { ...report, taskId: instances[0].containers[0].containerId };
  void keepSyncing();
  expect(await updating.ended).toMatchObject({ code: 0 });
  expect(await kim.run("why web")).toContain("no problem found");
});

test.real("no role, and no view of the log, gets a private key", async (cluster) => {
  const { admin } = cluster;
  expect(JSON.stringify(await sync())).toContain("PRIVATE KEY");
  for (const user of [viewer, kim, admin])
    for (const key of ["", "guess"])
      expect((await user.request("POST", SYNC_PATH, { ...report, key })).status).toBe(403);
  expect((await cluster.withToken("unknown").request("POST", SYNC_PATH, report)).status).toBe(401);
  await until(async () => expect((await sync()).routes?.thumbprint).toBeDefined());
  const [directory, bundle] = [await cluster.dataDirectory(), join(cluster.directory, "bundle.tar")];
  await writeBundle({ dataDirectory: directory, file: bundle, first: 1, last: Infinity });
  const log = await admin.run(`log cat ${directory} --json`);
  for (const key of ['"account"', '"provided//shop/web"']) expect(log).toContain(key);
  const paths = ["/v2/discovery/traefik", "/v2/ingress/sites", "/v2/ingress/metrics", "/v2/pods", "/state"];
  const views = ["services/%2Fshop%2Fweb", "events?limit=1000", "problems"].map(
    (view) => `/tepui/v1/history/${view}`,
  );
  const texts = [
    // Simulated masters encrypt nothing.
    ...(IS_IN_PROCESS ? [] : [log, await admin.run(`debug ${directory} list 1000`)]),
    await admin.run(`log cat ${bundle} --json`),
    (await viewer.attempt("store ls http-ingress --json")).output,
    (await viewer.attempt("store get http-ingress account")).output,
    ...(await Promise.all([...paths, ...views].map((path) => admin.get(path)))),
  ];
  const keyLine = shopPem.split("\n").at(-4) ?? "";
  for (const text of texts)
    for (const secret of ["PRIVATE KEY", keyLine, KEY]) expect(text).not.toContain(secret);
});

test("a team cannot use another team's secret, or certify another team's host", async () => {
  const run = `${RUN} --name web --host bank.example.com`;
  expect(await lee.fails(`${run} --certificate /shop/Tls -- sleep 9000`)).toContain("Permission denied");
  const forgeries = [
    await siteCertificate(["bank.example.com", "shop.example.com"]),
    await siteCertificate(["bank.example.com"], { name: "shop.example.com" }),
    await siteCertificate(["*.example.com"]),
  ];
  for (const pem of forgeries) {
    await lee.run("secret set tls", pem);
    expect(await lee.fails(`${run} --certificate tls -- sleep 9000`)).toContain(
      "which no service of the namespace has as a host",
    );
    expect(await servedNames()).toEqual(["DNS:shop.example.com"]);
  }
});

test("a team sees only its own hosts, requests and problems", async () => {
  const metrics = await kim.get("/v2/ingress/metrics");
  expect(metrics).toMatch(/^traefik_router_requests_total\{namespace="shop",.*code="200"\} 7$/m);
  const problems = "/tepui/v1/history/problems";
  for (const text of [
    metrics,
    await kim.get("/v2/ingress/sites"),
    await kim.get(problems),
    await kim.get("/tepui/v1/history/events?limit=1000"),
  ])
    expect(text).not.toContain("bank");
  expect(await lee.get(problems)).toContain("Service bank/web: the secret bank/tls");
  expect(await viewer.get("/v2/ingress/metrics")).toContain('host="bank.example.com"');
});

test("a bad renewal of a secret leaves the old certificate in use, and an expiry is a problem", async (cluster) => {
  await kim.run("secret set Tls", shopPem.replace(/-----BEGIN PRIVATE.*/s, ""));
  await cluster.restart(cluster.services);
  await until(async () =>
    expect((await kim.attempt("why web")).output).toContain("has no unencrypted private key"),
  );
  expect(await servedNames()).toEqual(["DNS:shop.example.com"]);
  await kim.run(
    "secret set Tls",
    await siteCertificate(["shop.example.com"], { nowMs: Date.now() - 87 * 86_400_000 }),
  );
  await until(async () =>
    expect(JSON.parse(await kim.get("/tepui/v1/history/problems")).problems).toMatchObject([
      {
        kind: "certificate",
        severity: "critical",
        text: expect.stringContaining("shop.example.com is valid until"),
      },
    ]),
  );
  await kim.run("secret set Tls", shopPem);
  await kim.shows("why web", "no problem found");
});

test("the backoff of a failed order survives a restart of all daemons", async (cluster) => {
  const output = await kim.fails(`${RUN} --name blog --host blog.example.com -- sleep 9000`);
  const [retry = ""] = /the last order failed: .*The next attempt is at \S+Z/.exec(output) ?? [output];
  await cluster.restart([...cluster.masters, ...cluster.services]);
  await until(async () => {
    const { sites }: SiteList = JSON.parse(await kim.get("/v2/ingress/sites?id=/shop/blog"));
    expect(sites[0]?.problems[0]?.message).toContain(retry);
  });
});

test("only a host's team can renew its certificate, and a failed order fails the command", async () => {
  expect(await lee.fails("service renew /shop/blog")).toContain("Permission denied");
  expect(await kim.fails("service renew blog bank.example.com")).toContain(
    "no certificate from ACME for bank",
  );
  expect(await kim.fails("service renew web")).toContain("no certificate from ACME for any host");
  expect((await kim.request("POST", "/v2/ingress/account/key", {})).status).toBe(403);
  const output = await kim.fails("service renew blog Blog.Example.com.");
  expect(output).toMatch(/blog.example.com has no certificate yet; the last order failed/);
  expect(output).not.toContain("DNS");
  await kim.run("service rm blog");
});

test("a wildcard certificate serves the previews of the team that has the wildcard as a host", async () => {
  await kim.run("secret set wide", await siteCertificate(["*.preview.example.com"]));
  await kim.run(`${RUN} --name previews --host *.preview.example.com --certificate wide -- sleep 9000`);
  await kim.run(`${RUN} --name pr-7 --host pr-7.preview.example.com -- sleep 9000`);
  expect(await lee.fails(`${RUN} --name pr-8 --host pr-8.preview.example.com -- sleep 9000`)).toContain(
    "already in use",
  );
  for (const name of ["pr-7", "previews"]) await kim.run(`service rm ${name}`);
});

test("a change with invalid routes is refused, and the live routes stay", async () => {
  const before = (await sync()).routes?.configuration;
  const mistakes = {
    "traefik.http.routers.host-1.prority=1": 'did you mean "priority"',
    [`${RULE}=Host(\`shop.example.com\`)&&PathPrefx(\`/\`)`]: "did you mean PathPrefix",
    [`${RULE}=Host(\`shop.example.com\`)&&PathRegexp(\`(\`)`]: "an invalid regular expression",
    [`${RULE}=Host(\`shop.example.com\`,\`www.example.com\`)`]: "too many arguments",
    "traefik.http.routers.host-1.entrypoints=https": "must include websecure",
    "traefik.http.routers.host-1.middlewares=auth": "do not define",
  };
  for (const [label, message] of Object.entries(mistakes))
    expect(await kim.fails(`service update web --label ${label}`)).toContain(message);
  expect(await kim.fails(`${RUN} --name new --label traefik.htp=1 --dry-run -- true`)).toContain(
    "traefik.htp",
  );
  expect((await sync()).routes?.configuration).toEqual(before);
});

test("a Traefik that a user runs is reported when it stops polling, and a release waits for it", async ({
  admin,
}) => {
  const env = "-e TRAEFIK_PROVIDERS_HTTP_ENDPOINT=https://master.mesos:5059/v2/discovery/traefik";
  await admin.run(`service run --name traefik --cpus 0.1 --mem 32 ${env} -- sleep 9000`);
  await until(async () =>
    expect((await kim.attempt("why web")).output).toContain("has stopped fetching routes"),
  );
  for (const change of ["update web -e A=1", "restart web"])
    expect(await kim.fails(`service ${change}`)).toContain("visitors of /shop/web would get errors");
  await kim.run("service scale web 2");
  await kim.run("service update web -e A=1 --force");
  await viewer.get("/v2/discovery/traefik");
  await kim.shows("why web", "no problem found");
  await kim.run("service restart web");
});

test("ingress --http changes only the settings that it names, and keeps its token", async ({
  admin,
  apis,
}) => {
  const labels = async () => JSON.parse(await admin.get("/v2/pods/http-ingress")).labels;
  const deploy = async (flags: string, text: string) => {
    // No agent has the attribute, because the simulation cannot run Traefik.
    const command = admin.start(`ingress --http --force --agent-attribute edge:yes ${flags}`);
    await until(async () => expect(JSON.stringify(await labels()), command.output()).toContain(text));
    await command.interrupt();
    return await labels();
  };
  const first = await deploy(`--acme-directory https://${apis[0]}/no-acme`, "edge:yes");
  expect(first).toMatchObject({
    "http-ingress.acme": "ops@example.com",
    "http-ingress.tokenId": expect.any(String),
  });
  expect(await deploy("--image traefik:v3.8", "v3.8")).toEqual({
    ...first,
    "http-ingress.image": "traefik:v3.8",
  });
  expect(await admin.fails("ingress --http --agents a1,a9")).toContain("no agent has the hostname a9");
  expect(await admin.fails("ingress --acme ops@example.com")).toContain("--acme needs --http");
  expect(await kim.fails(`${RUN} --name own -p 443:8443 --dry-run -- sleep 9000`)).toContain("443");
});
