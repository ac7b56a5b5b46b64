// A post-mortem: a member looks at the past of a secured cluster, and then its exported log is browsed without the cluster.
// Guards: nothing beyond test/system/namespaces/isolation.test.ts.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type DockerCluster, startDockerCluster } from "../../docker/cluster.ts";
import { accessibilityViolations, launchBrowser } from "../../support/browser.ts";
import { eventually } from "../../support/cluster.ts";
import { type RunningCommand, startTepui, tepui } from "../../support/tepui.ts";

const RUN = "--image busybox --network cluster --mem 64";
let dir: string;
let file: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-recording-"));
  file = join(dir, "incident.tepui");
});
afterAll(() => rm(dir, { recursive: true }));

describe("the running cluster", () => {
  let cluster: DockerCluster;
  beforeAll(async () => {
    cluster = await startDockerCluster({ masters: 1, agents: 1 });
  });
  afterAll(() => cluster?.destroy());

  test("shows a member the past of their own namespace", { timeout: 180_000 }, async () => {
    const admin = (script: string) => cluster.workstation.run(`set -e; ${script}`, { env: cluster.admin });
    const kim = (script: string) => cluster.workstation.run(`set -e; ${script}`, { env: cluster.client.env });
    await Promise.all([
      admin(`tepui namespace create bank; tepui service run bank/ledger ${RUN} --cpus 0.1 -- 'exec sleep 9999'
        tepui service run bank/vault ${RUN} --cpus 900 --detach -- true`),
      kim(`tepui service run web --image nginx --cpus 0.1 --mem 64 -p 80 -v data:/data
        tepui job run --name report ${RUN} -- 'echo done'
        tepui service run huge ${RUN} --cpus 900 --detach -- true`),
    ]);
    await eventually(
      "both services to wait",
      async () => (await admin("tepui queue")).match(/huge|vault/g)?.length === 2,
    );
    const tasks = await kim("tepui ps -a --json");
    const at = new Date().toISOString().slice(11);
    await kim(`tepui service rm huge; tepui service run crash ${RUN} --cpus 0.1 --detach -- 'exit 3'`);
    await eventually("a crash", async () => (await kim("tepui why crash")).includes("crash loop"));
    await cluster.servers[0]?.run(`tepui log export /var/lib/tepui/master ${file}`);

    expect(await kim(`tepui ps -a --json --at ${at}`)).toBe(tasks);
    const both = `tepui ps --at ${at}; tepui queue --at ${at}`;
    expect(await kim(both)).toMatch(/shop\/web.*shop\/huge/s);
    expect(await admin(both)).toMatch(/ledger.*vault/s);
    const raw = await kim(
      `curl -sf --cacert $TEPUI_CA -H "Authorization: Bearer $TEPUI_TOKEN" https://${cluster.servers[0]?.address}:5050/tepui/v1/history/task-statuses`,
    );
    expect(raw).toContain("shop_web");
    expect(raw + (await kim(both))).not.toMatch(/ledger|vault/);
    expect(await kim("tepui ps --at 2999-01-01 2>&1")).toContain("nothing later is known");
    await expect(kim("tepui queue --at 2001-01-01")).rejects.toThrow("nothing earlier is known");

    const fromFile = async (...args: string[]) =>
      (
        await tepui([...args, "--log", file, "--at", at, "--namespace", "shop"], {
          env: { XDG_CACHE_HOME: dir },
        })
      ).stdout;
    expect(JSON.parse(await fromFile("ps", "-a", "--json"))).toEqual(JSON.parse(tasks));
    expect(await fromFile("queue")).toContain("shop/huge");
  });
});

describe("tepui debug --ui", () => {
  const problems: string[] = [];
  let server: RunningCommand;
  let browser: Browser;
  let page: Page;
  let link: URL;

  beforeAll(async () => {
    server = startTepui(["debug", file, "--ui"], { env: { XDG_CACHE_HOME: dir } });
    link = new URL(await eventually("the link", () => /http:\S+/.exec(server.stdout())?.[0]));
    browser = await launchBrowser("/usr/bin/chromium-headless-shell");
    page = await browser.newPage({
      baseURL: `${link.origin}/ui/`,
      timezoneId: "UTC",
      reducedMotion: "reduce",
    });
    page.on("pageerror", ({ message }) => void problems.push(message));
    page.on("request", (request) => {
      if (request.method() !== "GET" || !request.url().startsWith(link.origin)) problems.push(request.url());
    });
  });
  afterAll(async () => {
    await browser?.close();
    server?.child.kill();
  });

  async function expectReadOnly(text: string): Promise<void> {
    const main = page.getByRole("main");
    await main.getByText(text).first().waitFor();
    await page
      .getByRole("region", { name: "Recording" })
      .getByText(/incident.tepui.* It ends on /)
      .waitFor();
    await eventually(
      "the page to load",
      async () => (await main.getByText(/Loading…|Checking for/).count()) === 0,
    );
    const name = /^(New |Edit|Scale|Restart$|Stop|Delete|Remove|Add|Drain|Run now|Tear|Create\b|Roll|Shell)/;
    expect(
      await main.getByRole("button", { name }).or(main.getByRole("link", { name })).allInnerTexts(),
    ).toEqual([]);
    expect(await main.textContent()).not.toMatch(/Cannot connect|Health unknown/);
    expect(await page.locator("a[href^=http]").count()).toBe(0);
    expect(problems).toEqual([]);
  }

  test("needs the link, and removes its token from the address", async () => {
    await page.goto("");
    await page.getByText("Open the full link").waitFor();
    await page.goto(link.href);
    await expectReadOnly("Overview");
    expect(page.url()).not.toContain("token");
    expect(await accessibilityViolations(page)).toEqual([]);
  });

  test("a page whose files failed to load can be reloaded", async () => {
    const other = await browser.newPage();
    await other.goto(link.href);
    await other.getByRole("main").getByText("Overview").first().waitFor();
    await other.route("**/assets/routes-*.js", (route) => route.abort());
    await other.goto(`${link.origin}/ui/timeline`);
    await other.getByText("Failed to render this page").waitFor();
    await other.unrouteAll();
    await other.getByRole("button", { name: "Reload" }).click();
    await other.getByRole("main").getByText("shop/web").first().waitFor();
    await other.close();
  });

  test.each(
    Object.entries({
      why: "vault",
      "why/%2Fbank%2Fvault": "900",
      preemptions: "Preemptions",
      timeline: "shop/web",
      compare: "shop/web",
      events: "Events",
      usage: "bank",
      services: "ledger",
      "services/%2Fshop%2Fcrash": "exit code 3",
      "services/%2Fshop%2Fweb": "nginx",
      "services/%2Fshop%2Fweb?show=logs": "stays on the agents",
      "services/%2Fshop%2Fweb/edit": "Page not available",
      jobs: "report",
      "jobs/shop.report": "report",
      "new/jobs": "Page not available",
      containers: "Containers",
      docker: "Projects",
      kubernetes: "Clusters",
      pods: "Pods",
      spark: "Spark",
      masters: "Leader: ",
      maintenance: "Maintenance",
      volumes: "data",
      networks: "Networks",
      images: "Images",
      namespaces: "kim",
      roles: "shop",
      offers: "Offers",
      secrets: "Page not available",
      tokens: "Page not available",
    }),
  )("shows /%s without actions", async (path, text) => {
    await page.goto(path);
    await expectReadOnly(text);
  });

  test.each(["tasks", "agents", "frameworks"])(
    "shows the %s and their details without actions",
    async (list) => {
      await page.goto(list);
      await expectReadOnly(list);
      await page.locator("tbody a").first().click();
      await expectReadOnly("Details");
    },
  );

  test("says that a time is outside the log", async () => {
    await page.goto("timeline");
    const field = page.getByPlaceholder("e.g. 03:12");
    await field.fill(new Date(Date.now() + 600_000).toISOString().slice(11, 16));
    await field.press("Enter");
    await page.getByRole("alert").getByText("after the log ends on").waitFor();
    await expectReadOnly("shop/web");
    await page.goto("services?at=2001-01-01T00:00:00Z");
    await page.getByRole("alert").getByText("before the log starts on").waitFor();
    await expectReadOnly("before the start of the retained log");
    await page.getByRole("button", { name: "Go to the end" }).click();
    await expectReadOnly("ledger");
    expect(await page.getByRole("alert").count()).toBe(0);
  });

  test("stops at Ctrl-C", async () => {
    server.child.kill("SIGINT");
    expect(await server.ended).toMatchObject({ code: 0, stderr: "" });
  });
});
