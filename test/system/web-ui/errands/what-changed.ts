// What changed before it broke?
import assert from "node:assert/strict";
import { eventually } from "../../../support/cluster.ts";
import { assertUsable, type Errand, type ErrandSite } from "../errand-site.ts";

const OUTPUT = "<b>denied</b>";
const CHECK = `test $KEY = right || { echo "${OUTPUT}" >&2; exit 1; }`;
const IDLE = "trap exit TERM; sleep 999 & wait";
const CASH = {
  id: "cash",
  cmd: IDLE,
  cpus: 0.1,
  mem: 32,
  container: { type: "DOCKER", docker: { image: "busybox" } },
  networks: [{ mode: "container", name: "cluster" }],
  env: { KEY: { secret: "key" } },
  secrets: { key: { source: "cash-key" } },
  healthChecks: [
    {
      protocol: "COMMAND",
      command: { value: CHECK },
      delaySeconds: 0,
      intervalSeconds: 1,
      gracePeriodSeconds: 0,
      maxConsecutiveFailures: 999,
    },
  ],
};

async function wrongSecret(site: ErrandSite): Promise<void> {
  await site.as(
    "kim",
    `printf right | tepui secret set cash-key
    echo '${JSON.stringify(CASH)}' | tepui service apply -
    printf wrong | tepui secret set cash-key
    printf other | tepui secret set mail-key
    tepui service update cash --detach -e LOG_LEVEL=debug`,
  );
  const page = await site.open("kim", "services/%2Fshop%2Fcash");
  const card = page.getByRole("article", { name: "What changed" });
  await card
    .getByRole("listitem")
    .filter({ hasText: /cash-key: version .* changed by shop:kim/ })
    .waitFor();
  await page.getByRole("article", { name: "Output of the check" }).getByText(OUTPUT).waitFor();
  await assertUsable(page);
  assert.match(
    await site.as("kim", "tepui why cash"),
    new RegExp(`last output of the check:\n +${OUTPUT}\n`),
  );
  await card.getByRole("link", { name: "Secret shop/cash-key" }).first().click();
  await page.getByRole("row", { name: /cash-key.*shop:kim \/shop\/cash/ }).waitFor();
}

async function replacedContainer(site: ErrandSite): Promise<void> {
  const run = (db: string) =>
    `docker run -d --name news -e DB=${db} busybox sh -c 'test $DB = a || exit 3; ${IDLE}'`;
  await site.as("kim", `${run("a")}; sleep 10; docker stop news; docker rm news; ${run("b")}`);
  let output = "";
  const isCompared = async () => {
    output = await site.as("kim", "tepui why news");
    return output.includes("env.DB: a → b");
  };
  await eventually("the comparison", isCompared, 30_000, () => output);
  const env = await site.member("val", "shop", "viewer");
  assert.match(await site.workstation.run("tepui why news", { env }), /env.DB: changed \(you may not view/);
}

export const errands: readonly Errand[] = [
  {
    name: "what changed: a wrong secret, and the output of the check",
    run: (site) =>
      wrongSecret(site).finally(() =>
        site.as("kim", "tepui service rm cash --force; tepui secret rm cash-key; tepui secret rm mail-key"),
      ),
  },
  {
    name: "what changed: a replaced container",
    run: (site) => replacedContainer(site).finally(() => site.as("kim", "docker rm -f news")),
  },
];
