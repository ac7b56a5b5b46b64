// Everything on the pool under its own name: a Compose project with its volume, network and image, and a preemption.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { assertUsable, type Errand, type ErrandSite, type User } from "../errand-site.ts";

const MARKUP = "<b>nowhere";
const COMPOSE = `cat > compose.yaml <<'END'
name: till
services:
  cache:
    image: busybox
    command: sh -c 'trap exit TERM; sleep 9999 & wait'
    environment: { PASSWORD: sesame }
    volumes: [state:/state]
  migrate: { image: busybox, command: sh -c 'exit 7' }
  typo: { image: busybox, command: ["${MARKUP}"], profiles: [manual] }
volumes: { state: }
END
docker compose`;
const LAPTOP_VIEWPORT_HEIGHT = 660;
const SLEEP = "sh -c 'trap exit TERM; sleep 9999 & wait'";

const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });
const row = (page: Page, hasText: RegExp) => page.getByRole("row").filter({ hasText });
const follow = (page: Page, name: string) => link(page, name).first().click();

async function readProject(page: Page): Promise<void> {
  await follow(page, "Docker");
  await row(page, /till-cache-1.*running/).waitFor();
  await follow(page, "Projects");
  await row(page, /till.*degraded.*shop/)
    .getByRole("link")
    .click();
  await row(page, /till-migrate-1.*exited \(7\)/).waitFor();
  await row(page, /till-cache-1.*running.*busybox.*host-\d/).waitFor();
  await row(page, /till-typo-1/)
    .getByText(MARKUP)
    .waitFor();
  await assertUsable(page);
  await follow(page, "till_state");
  await row(page, /shop\/till_state.*available.*till-cache-1.*host-\d/).waitFor();
  await follow(page, "till-cache-1");
  await page.getByText("Task of the Docker project till in the namespace shop").waitFor();
  await follow(page, "Networks");
  await row(page, /shop\/till_default/)
    .getByRole("link", { name: "1 task" })
    .click();
  await page.getByRole("heading", { name: "Tasks" }).waitFor();
  await row(page, /till-cache-1.*running.*till.*shop/).waitFor();
  assert.equal(await page.locator("tbody tr").count(), 1);
  await follow(page, "Images");
  await row(page, /busybox:latest.*shop.*3 containers/).waitFor();
  await page.keyboard.press("/");
  await page.keyboard.type(" TILL");
  for (const name of [/^till .*Docker project/, /till-migrate-1.*Docker container/, /till_state.*volume/])
    await page.getByRole("option", { name }).waitFor();
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "till", exact: true }).waitFor();
}

async function assertHiddenFromOthers(site: ErrandSite): Promise<void> {
  const lee = await site.open("lee", "containers?namespace=shop");
  await lee.getByText("No containers.").waitFor();
  const read = (page: Page, view: string) =>
    page.evaluate<string>(`fetch("/tepui/v1/history/${view}").then((response) => response.text())`);
  for (const view of ["docker-projects", "volumes", "networks", "images", "find?search=il"])
    assert.doesNotMatch(await read(lee, view), /till|shop/, view);

  const ops = await site.open("ops", "tasks?state=TASK_RUNNING");
  await row(ops, /till-cache-1/).waitFor();
  assert.doesNotMatch(await read(ops, "docker-containers"), /sesame/);
  await ops.getByLabel("Selected namespace").selectOption("bank");
  await row(ops, /till-cache-1/).waitFor({ state: "detached" });
  await row(ops, /bank\/ledger.*running/).waitFor();
  await follow(ops, "Docker");
  await ops.getByText("No containers.").waitFor();
  const { y = 0, height = Number.NaN } =
    (await ops.getByRole("navigation", { name: "Main" }).boundingBox()) ?? {};
  assert.ok(y + height < LAPTOP_VIEWPORT_HEIGHT, `the sidebar ends at ${y + height} px`);
}

async function composeProject(site: ErrandSite): Promise<void> {
  await site.client.run(`${COMPOSE} up --detach; docker compose up --detach typo || true`);
  try {
    const page = await site.open("kim");
    await Promise.all([readProject(page), assertHiddenFromOthers(site)]);
    const at = new Date().toISOString();
    await site.client.run(`${COMPOSE} --profile manual down --volumes`);
    await page.getByText("Not found at this point in time").waitFor();
    await page.goto(`${page.url()}?at=${at}`);
    await row(page, /till-cache-1.*running/).waitFor();
    await page.goto("timeline?search=till");
    await follow(page, "Volume shop/till_state");
    await row(page, /shop\/till_state/).waitFor();
    await page.goBack();
    await follow(page, "shop/till-migrate-1");
    await row(page, /till-migrate-1/).waitFor();
    assert.equal(await page.locator("tbody tr").count(), 1);
  } finally {
    await site.client.run(`${COMPOSE} --profile manual down --volumes`);
  }
}

async function preemption(site: ErrandSite): Promise<void> {
  const asAdmin = (script: string) => site.workstation.run(script, { env: site.admin });
  await asAdmin("tepui quota set shop --guarantee cpus:4");
  try {
    // Each agent has 4 CPUs, so none has 2 left.
    await site.as(
      "lee",
      `tepui job run crunch -n 3 --cpus 2.5 --mem 32 --image busybox --detach -- ${SLEEP}
      until [ "$(tepui ps | grep -ci 'crunch.*running')" = 3 ]; do sleep 0.2; done`,
    );
    await site.as(
      "kim",
      `tepui service run rush --image busybox --cpus 2 --mem 32 --network cluster -- ${SLEEP}`,
    );
    const expected = {
      ops: /crunch.*in bank.*shop\/rush.*in shop.*Role shop was [\d.]+ CPUs? below its guarantee.*host-\d/,
      kim: /^A task of another namespace.*shop\/rush/,
      lee: /crunch.*A task of another namespace.*Another role was/,
    };
    const hidden = { ops: /another/, kim: /crunch|bank/, lee: /rush|shop/ };
    const read = async (user: User): Promise<void> => {
      const page = await site.open(user);
      await follow(page, "Preemptions");
      await row(page, expected[user]).first().waitFor();
      assert.doesNotMatch((await page.locator("main").textContent()) ?? "", hidden[user]);
      if (user !== "ops") return;
      await assertUsable(page);
      await follow(page, "Timeline");
      await follow(page, "task preempted");
      await row(page, expected.ops).first().waitFor();
    };
    await Promise.all([read("ops"), read("kim"), read("lee")]);
  } finally {
    await asAdmin("tepui quota remove shop");
    await Promise.allSettled([
      site.as("kim", "tepui service rm rush"),
      site.as("lee", "tepui job rm --force crunch"),
    ]);
  }
}

export const errands: readonly Errand[] = [
  { name: "the pool: a Compose project with its containers, volume, network and image", run: composeProject },
  { name: "the pool: who was preempted, for whom and why", isExclusive: true, run: preemption },
];
