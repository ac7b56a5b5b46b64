// Changes of keys, certificates and addresses.
import { expect } from "vitest";
import { pick } from "../../../../src/kernel/random.ts";
import { changeAgentAddress, rotateCa, rotateStoreKey } from "../../../machines/keys.ts";
import { recovered } from "../probe.ts";
import { type Event, findLeader, isNamed, restart } from "./event.ts";

/** Another leader then decrypts the database's secret. */
export const rotateKey: Event = async ({ cluster }) => {
  await rotateStoreKey(cluster);
  await restart(cluster, await findLeader(cluster), "master");
  await recovered(() => cluster.shop.run("tepui service restart shop/db"));
  return isNamed("shop/db");
};

export const rotateAuthority: Event = ({ cluster }) => rotateCa(cluster);

export const changeAddress: Event = async ({ cluster, probe, random }) => {
  const machine = pick(random, cluster.servers);
  await changeAgentAddress(cluster, machine, "10.0.0.23");
  await probe.run();
  const tasks: { id: string; agent: { hostname: string } }[] = JSON.parse(
    await cluster.shop.run("tepui ps --json"),
  );
  const task = tasks.find(
    ({ id, agent }) => id.startsWith("shop_web") && agent.hostname === machine.hostname,
  );
  expect(await cluster.shop.run(`tepui exec ${task?.id} -- cat /www/index.html`)).toBe("shop/web\n");
};
