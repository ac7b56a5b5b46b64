// What a framework that knows only Mesos' protocol sees while the leader hangs, as docs/guides/migrating-from-mesos.md
// describes it.
// Guards: nothing.
import { Resolver } from "node:dns/promises";
import { expect, onTestFinished, test } from "vitest";
import { findDnsPorts } from "../../../src/host/daemons/local-cluster.ts";
import { eventually, freePorts, startTestCluster } from "../../support/cluster.ts";
import { subscribe } from "../../unit/api/support/client.ts";

const portOf = (api: string): number => Number(api.split(":")[1]);

test("a follower names the successor of a silent leader, which has kept a framework without a failover timeout", async () => {
  const port = await freePorts();
  const dnsPorts = await findDnsPorts(3, port);
  const masterFlags = ["--dns-forwarders", "none"];
  const cluster = await startTestCluster({ port, dnsPorts, masterFlags, agents: 0, hasStableLeader: true });
  onTestFinished(() => cluster.destroy());
  const old = await cluster.ready();
  const info = { name: "outside", user: "root", failover_timeout: 0 };
  const { subscribed } = await (await subscribe(portOf(old.api), info)).next();
  expect(subscribed.heartbeat_interval_seconds).toBe(15);

  const pid = old.pid() as number;
  process.kill(pid, "SIGSTOP");
  onTestFinished(() => void process.kill(pid, "SIGCONT"));
  const follower = cluster.masters.findIndex((each) => each !== old);
  const successor = await eventually("a redirect to the successor", async () => {
    const { headers } = await fetch(`http://${cluster.apis[follower]}/redirect`, { redirect: "manual" });
    return cluster.apis.find((api) => api !== old.api && headers.get("Location") === `//${api}`);
  });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${dnsPorts[follower]?.dns}`]);
  await eventually("the successor in DNS", async () => {
    const [record] = await resolver.resolveSrv("_leader._tcp.mesos").catch(() => []);
    return record?.port === portOf(successor);
  });
  expect(await resolver.resolve4("leader.mesos", { ttl: true })).toEqual([{ address: "127.0.0.1", ttl: 5 }]);

  const id = subscribed.framework_id;
  await eventually("the successor's recovery", async () => (await fetch(`http://${successor}/state`)).ok);
  const stream = await subscribe(portOf(successor), { ...info, id }, { framework_id: id });
  expect(await stream.next()).toMatchObject({ type: "SUBSCRIBED", subscribed: { framework_id: id } });
});
