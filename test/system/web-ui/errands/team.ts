// What a team looks up and manages: its limits, members, secrets and tokens, and where its services are reached.
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { signIn } from "../../../support/browser.ts";
import { assertUsable, type Errand, type ErrandSite } from "../errand-site.ts";

const MARKUP = "<i>x";
const KEY = "first line\nsécond line";

const follow = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first().click();
const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const row = (page: Page, hasText: RegExp | string) => page.getByRole("row").filter({ hasText });
const asAdmin = (site: ErrandSite, script: string) => site.workstation.run(script, { env: site.admin });

async function confirmInRow(page: Page, text: string, name: string): Promise<void> {
  await row(page, text).getByRole("button", { name }).click();
  await page.getByRole("dialog").getByRole("button", { name }).click();
  await row(page, text).waitFor({ state: "detached" });
}

async function openAsNewMember(site: ErrandSite, name: string, role: "admin" | "viewer", path: string) {
  const { TEPUI_TOKEN: token = "" } = await site.member(name, "bank", role);
  return await site.open("lee", path, { token });
}

async function limits(site: ErrandSite): Promise<void> {
  await asAdmin(site, "tepui namespace update bank --limit cpus:11 --max store=7 --max pids=none");
  const page = await site.open("lee");
  await page
    .getByRole("article", { name: "Quota of bank" })
    .getByText(/allocated(, .+ held)?; limit 11 CPUs/)
    .waitFor();
  assert.equal(await page.getByRole("heading", { name: "Allocation" }).count(), 0);
  await assertUsable(page);
  await follow(page, "bank");
  await page.getByText(/^[\d.]+ MB of 7 MB$/).waitFor();
  await page.getByText(/allocated(, .+ held)?; limit 11 CPUs/).waitFor();
  assert.match((await page.locator(".limits").textContent()) ?? "", /pids.*no limit.*published-ports/s);
  await page.getByText(/^bank:lee developer, with the token \w{8}$/).waitFor();
  await assertUsable(page);
  assert.match(await site.as("lee", "tepui namespace show bank"), /^bank:lee +developer +\w{8}$/m);
}

async function addresses(site: ErrandSite): Promise<void> {
  const { virtualAddresses, tasks } = JSON.parse(await site.as("lee", "tepui service show ledger --json"));
  const page = await site.open("lee", "services/%2Fbank%2Fledger");
  const card = page.getByRole("article", { name: "Addresses" });
  for (const text of [
    "ledger.bank.svc.mesos",
    virtualAddresses[0].address,
    tasks[0].ipAddresses[0].ipAddress,
  ])
    await card.getByText(text, { exact: true }).waitFor();
  assert.doesNotMatch((await card.textContent()) ?? "", /marathon/);
  await assertUsable(page);
  await follow(page, "Agents");
  await row(page, /MB used by you/)
    .first()
    .waitFor();

  const ops = await site.open("ops", "agents");
  for (const { hostname, address } of site.servers)
    await row(ops, new RegExp(`${hostname}.*${address}connected\\d+\\.\\d+.* used.* used.* of `)).waitFor();
  await ops
    .getByText(/^(?!0 )[\d.]+ MB used$/)
    .first()
    .waitFor();
  await assertUsable(ops);
}

async function secrets(site: ErrandSite): Promise<void> {
  const page = await site.open("lee");
  await follow(page, "Secrets and tokens");
  await page.getByRole("textbox", { name: "Name" }).fill("../shop/key");
  await page.getByLabel("Value", { exact: true }).fill(`${KEY}\n`);
  await press(page, "Set secret");
  await page.getByText(/A secret's name is a path|Permission denied/).waitFor();
  await page.getByRole("textbox", { name: "Name" }).fill(` /bank/${MARKUP} `);
  await press(page, "Set secret");
  await page.getByText(`Secret bank/${MARKUP} is set`).waitFor();
  await row(page, `bank/${MARKUP}`).waitFor();
  assert.equal(await page.getByLabel("Value", { exact: true }).inputValue(), "");
  await assertUsable(page);
  const print = `tepui run --name reveal --image busybox --env-secret 'KEY=${MARKUP}' -- 'echo "[$KEY]"'`;
  assert.match(await site.as("lee", print), /\[first line\n.*sécond line\]/);

  const [kim, viewer] = await Promise.all([
    site.open("kim", "secrets?namespace=bank"),
    openAsNewMember(site, "vera", "viewer", "secrets"),
  ]);
  for (const other of [kim, viewer]) {
    await other.getByText("Only a namespace's developers and admins see its secrets.").waitFor();
    assert.equal(await other.getByLabel("Value", { exact: true }).count(), 0);
  }
  await confirmInRow(page, `bank/${MARKUP}`, "Delete");
  assert.doesNotMatch(await site.as("lee", "tepui secret ls"), /<i>/);
}

async function tokens(site: ErrandSite): Promise<void> {
  const [page, lee] = await Promise.all([
    openAsNewMember(site, "ada", "admin", "tokens"),
    site.open("lee", "tokens"),
  ]);
  await lee.getByText("Only the admins of a namespace or of the cluster manage tokens.").waitFor();
  await page.getByRole("textbox", { name: "Name" }).fill(MARKUP);
  await page.getByLabel("Role").selectOption("viewer");
  await press(page, "Create token");
  const token = (await page.getByText(/^tepui_/).textContent()) ?? "";
  await row(page, /bank:<i>x\w{8}bankviewerbank:ada.*in 90 days/).waitFor();
  assert.doesNotMatch((await page.getByRole("table").textContent()) ?? "", /kim|ops/);
  await assertUsable(page);

  await press(lee, "Sign out");
  await lee.getByRole("heading", { name: "Sign in to Tepui" }).waitFor();
  await assertUsable(lee);
  await signIn(lee, "", ` ${token} `);
  await lee.getByText(`Signed in as bank:${MARKUP}`).waitFor();
  await site.as("lee", "tepui service ls");
  await confirmInRow(page, MARKUP, "Revoke");
  await lee.getByRole("contentinfo").getByText("No access").waitFor();
}

export const errands: readonly Errand[] = [
  { name: "a team: its quota, its use of each limit, and its members by name", run: limits },
  { name: "a team: a service's addresses, and the agents' addresses and usage", run: addresses },
  { name: "a team: a developer sets and deletes a secret that others do not see", run: secrets },
  { name: "a team: its admin creates and revokes a token", run: tokens },
];
