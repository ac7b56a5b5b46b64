// The stack of `tepui setup` on real Heat and Nova, with the commands of docs/guides/openstack.md.
// Guards: nothing beyond test/unit/host/setup/heat-template.test.ts.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { launcherScript } from "../../machines/site.ts";
import { eventually } from "../../support/cluster.ts";
import { installVersion, PREVIOUS_RELEASE } from "../../support/old-version.ts";
import { startCloud, type TestCloud, TIMEOUT_MS } from "./openstack/cloud.ts";

vi.setConfig({ testTimeout: 3 * TIMEOUT_MS, hookTimeout: 3 * TIMEOUT_MS });

const REQUIRED = "image=debian-13 network=private client_cidr=192.0.2.0/24";
const TEMPLATE = "--template production/cloud-init/heat.yaml";

let cloud: TestCloud;

const flags = (parameters: string) => parameters.replaceAll(/\S+/g, "--parameter $&");
const create = (servers = "master_flavor=m1.tiny agent_flavor=m1.tiny") =>
  cloud.run(
    `openstack stack create production --wait ${TEMPLATE} ${flags(`${REQUIRED} agent_count=1 ${servers}`)}`,
  );
const update = (args: string) => cloud.run(`openstack stack update production --existing --wait ${args}`);
const expectAgents = (...names: readonly string[]) =>
  expect
    .poll(cloud.agents, { timeout: TIMEOUT_MS, interval: 1_000 })
    .toEqual(names.map((name) => `production-${name}`));

async function eventsOf(work: () => Promise<unknown>): Promise<readonly string[]> {
  const earlier = cloud.hypervisor.events.length;
  await work();
  return cloud.hypervisor.events.slice(earlier).map((event) => event.replace("production-", ""));
}

/** Sends requests through the permanent agent's ingress, and runs jobs without retries on the pool. All must succeed. */
async function underLoad<Value>(work: () => Promise<Value>): Promise<Value> {
  const { address } = assertDefined(
    cloud.hypervisor.machines().get("production-agent-0"),
    "the permanent agent",
  );
  const request = `curl -fsS -o /dev/null --max-time 10 http://${address}:9080`;
  await eventually("the service to respond", () => cloud.run(`rm -f done; ${request}`), TIMEOUT_MS);
  const repeat = (command: string) =>
    cloud.run(
      `until [ -e done ]; do if ${command} 2> error-$$; then echo ok; else cat error-$$; fi; sleep 0.2; done`,
    );
  const load = Promise.all([
    repeat(request),
    repeat("tepui job run batch --pool workers -n 3 -- sleep 8 > /dev/null"),
  ]);
  const result = await work().finally(() => cloud.run("touch done"));
  for (const outcomes of await load) expect([...new Set(outcomes.trim().split("\n"))]).toEqual(["ok"]);
  return result;
}

beforeAll(async () => {
  cloud = await startCloud(["nova", "heat"]);
});

afterAll(() => cloud?.destroy());

test("Heat creates the cluster, and adds a pool once it has the pool's user data", async () => {
  await cloud.run("tepui setup production --masters 10.0.0.1 --no-encrypt-network");
  await create();
  await expectAgents("agent-0");
  await expect(update(flags("pool_size=3"))).rejects.toThrow("pool_size requires pool_user_data");
  await cloud.run(`tepui pool create workers --ephemeral --max 3
    tepui pool invite workers --cloud-init > pool.yaml`);
  await update(`${flags("pool_size=0")} --parameter-file pool_user_data=file://$PWD/pool.yaml`);
  await update(flags("pool_size=3"));
  await expectAgents("agent-0", "pool-0", "pool-1", "pool-2");
  await cloud.run(`tepui ingress --everywhere
    tepui service run web --image nginx -p 9080:80 --ingress --health-path / --instances 2 --pool workers`);
});

test("no update erases a master or a permanent agent", async () => {
  const events = await eventsOf(async () => {
    for (const change of [
      "image=debian-13-patched",
      "network=other",
      "key_name=kim",
      "root_volume_size=10",
      "master_policy=soft-anti-affinity",
    ])
      await expect(update(flags(change))).rejects.toThrow("immutable");
    await cloud.run(
      "tepui certificates revoke production/cloud-init/invitation-*.pem; tepui setup production --renew",
    );
    await update(TEMPLATE);
  });
  expect(events).toEqual([]);
});

test("a new image rebuilds one agent of the pool at a time, without a failed request or job", async () => {
  await cloud.run("tepui job submit long --pool workers -- sleep 9999");
  const events = await underLoad(() =>
    eventsOf(async () => {
      await update(flags("pool_image=debian-13-patched batch_pause=30"));
      await expectAgents("agent-0", "pool-0", "pool-1", "pool-2");
    }),
  );
  expect(events).toEqual(
    [2, 1, 0].flatMap((i) => [`shutdown pool-${i}`, `erase pool-${i}`, `boot pool-${i} debian-13-patched`]),
  );
  // It has no retries, and was on a machine that is now erased.
  await expect.poll(() => cloud.run("tepui ps long"), { timeout: TIMEOUT_MS }).toMatch(/long.* running /i);
  await cloud.run("tepui job stop long");
});

test("the pool shrinks after a drain, and replaces a chosen agent, without a failed request or job", async () => {
  const events = await underLoad(() =>
    eventsOf(async () => {
      await cloud.run("tepui agents drain production-pool-2 --wait 120 --mark-gone");
      await update(flags("pool_size=2"));
      await cloud.run("tepui agents drain production-pool-0 --wait 120 --mark-gone");
      await update(flags("pool_removed=0"));
      await expectAgents("agent-0", "pool-1", "pool-2");
    }),
  );
  // Nova deletes a server without a shutdown, which is why the guide drains it first.
  expect(events).toEqual(["erase pool-2", "erase pool-0", "boot pool-2 debian-13-patched"]);
  expect(JSON.parse(await cloud.run("tepui pool show workers --json"))).toMatchObject({ size: 2 });
});

test("a new flavor restarts the master with its disk", async () => {
  const events = await eventsOf(() => update(flags("master_flavor=m1.small")));
  expect(events).toEqual(["shutdown m1", "boot m1 debian-13"]);
  await expectAgents("agent-0", "pool-1", "pool-2");
  expect(await cloud.run("tepui pool list")).toContain("workers");
});

test("flavors without a disk boot from volumes that are deleted with the servers", async () => {
  // Heat reads only the first page of the flavors, which are sorted by ID.
  await cloud.run(`if openstack stack show production; then openstack stack delete production --yes --wait; fi
    rm -rf production; tepui setup production --masters 10.0.0.1 --no-encrypt-network
    openstack flavor create diskless --id 0 --vcpus 1 --ram 512 --disk 0`);
  await create("master_flavor=diskless agent_flavor=diskless root_volume_size=10 web_cidr=0.0.0.0/0");
  await expectAgents("agent-0");
  for (const name of ["m1", "agent-0"])
    expect(JSON.parse(await cloud.run(`openstack server show production-${name} -f json`))).toMatchObject({
      volumes_attached: [{ delete_on_termination: true }],
    });
});

test("the new template keeps the servers of a stack from the previous release, and protects them at once", async () => {
  const { workstation } = cloud.site;
  await workstation.write(
    "/usr/local/bin/old-tepui",
    launcherScript(await installVersion(PREVIOUS_RELEASE)),
    0o755,
  );
  await cloud.run("openstack stack delete production --yes --wait; rm -r production");
  await cloud.run("old-tepui setup production --masters 10.0.0.1");
  await create();
  await expectAgents("agent-0");
  await cloud.run("tepui setup production");
  await expect(update(`${TEMPLATE} ${flags("image=debian-13-patched")}`)).rejects.toThrow("immutable");
  expect(await eventsOf(() => update(`${TEMPLATE} ${flags("agent_count=2")}`))).toEqual([
    "boot agent-1 debian-13",
  ]);
  await expectAgents("agent-0", "agent-1");
});
