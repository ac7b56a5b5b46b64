// An agent's disk fills up, or is replaced by an empty one.
import { expect } from "vitest";
import { pick } from "../../../../src/kernel/random.ts";
import { workDirectory } from "../../../machines/setup-cluster.ts";
import { recovered } from "../probe.ts";
import { hostReport } from "../reports.ts";
import { type Event, expectReport, isOn, restart, startAndWait } from "./event.ts";

/** A volume takes all the space, and only the restarted agent can free it. */
export const fillDisk: Event = async ({ cluster, random }) => {
  // The cron job would fail on host-1, as it should.
  const machine = cluster.host(pick(random, [2, 3] as const));
  const directory = workDirectory(cluster, machine);
  await cluster.shop.run(`tepui volume create shop/hog --agent ${machine.hostname}`);
  const volumes: { name: string; path: string }[] = JSON.parse(
    await cluster.shop.run("tepui volume ls --json"),
  );
  const volume = `${directory}/${volumes.find(({ name }) => name.endsWith("hog"))?.path}`;
  await machine.run(`mkdir -p ${volume} && cd ${volume}
    fallocate --length $(($(df --output=avail . | tail -1) - 8192))K large
    cat /dev/zero > rest; sync; cat /dev/zero >> rest; true`);
  await restart(cluster, machine, "agent");
  await expectReport(cluster, new RegExp(`^disk-full.*${machine.hostname}`));
  await recovered(async () =>
    expect(await hostReport(machine)).toContainEqual(expect.stringMatching(/^failure disk/)),
  );
  await recovered(() => cluster.shop.run("tepui volume rm shop/hog"));
  await recovered(() => machine.run(`[ ! -e ${volume}/large ]`));
};

/** host-3 has no volume. Its containers still run when the agent returns without a record of them. */
export const wipeWorkDirectory: Event = async ({ cluster }) => {
  const machine = cluster.host(3);
  const directory = workDirectory(cluster, machine);
  const agents: { id: string; hostname: string }[] = JSON.parse(
    await cluster.asAdmin("tepui agents list --json"),
  );
  await cluster.stop(machine, "agent");
  await machine.run(`find ${directory} -xdev -mindepth 1 -delete 2> /dev/null; true`);
  await startAndWait(cluster, machine, "agent");
  await cluster.asAdmin(
    `tepui agents mark-gone ${agents.find(({ hostname }) => hostname === machine.hostname)?.id}`,
  );
  return isOn(machine);
};
