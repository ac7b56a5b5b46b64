// examples/databases/etcd.yaml and the commands in its header, with Debian's etcd in an image without a shell.
// Guards: nothing beyond test/common/services/members.test.ts.
import { expect } from "vitest";
import { numbersUpTo } from "../../../src/frameworks/services/definitions/members.ts";
import { etcdStandIn } from "../../images/databases.ts";
import type { StandIn } from "../../images/stand-in.ts";
import { type Run, testDatabase } from "./scenario.ts";

const PUT = "etcdctl --endpoints etcd:2379 --command-timeout 2s put";
const JOINS = "-e ETCD_INITIAL_CLUSTER_STATE=existing";
const CLIENT: StandIn = {
  image: "busybox:1.38",
  derived: { name: "example/etcd-client:1", programs: ["etcdctl"] },
  programs: { etcdctl: "$(type -P etcdctl)" },
};

const peerOf = (number: number) => `http://etcd-${number}:2380`;
const etcdctl = (run: Run, args: string) => run.shell(`tepui exec etcd-1 -- etcdctl ${args}`);
const listMembers = async (run: Run) => (await etcdctl(run, "member list")).trim().split("\n");

/** etcd refuses a change until all members have been connected for five seconds. */
const change = (run: Run, args: string) =>
  expect.poll(() => etcdctl(run, `member ${args}`), { timeout: 60_000, interval: 1_000 }).toContain("Member");

async function remove(run: Run, number: number): Promise<void> {
  const line = (await listMembers(run)).find((each) => each.includes(peerOf(number))) ?? "";
  await change(run, `remove ${line.split(",")[0]}`);
}

const add = (run: Run, number: number) => change(run, `add etcd-${number} --peer-urls ${peerOf(number)}`);

testDatabase({
  name: "etcd",
  images: async () => [await etcdStandIn(), CLIENT],
  writer: {
    image: "example/etcd-client:1",
    script: `n=0; while n=$((n + 1)); do ${PUT} $MESOS_TASK_ID-$n x > /dev/null && echo ack $MESOS_TASK_ID-$n; sleep 0.3; done`,
  },
  read: async (run) => (await etcdctl(run, "get --keys-only --prefix shop_writer")).split("\n"),
  async afterBootstrap(run) {
    await expect(run.exec("etcd-1", "true")).rejects.toThrow(/\bsh\b/);
  },
  async beforeReplace(run, number) {
    await remove(run, number);
    await add(run, number);
    await run.shell(`tepui service update etcd --detach ${JOINS}`);
  },
  async scaleUp(run, count) {
    for (const number of numbersUpTo(count).slice(3)) {
      const list = numbersUpTo(number).map((each) => `etcd-${each}=${peerOf(each)}`);
      await run.shell(`if tepui volume ls | grep -q "etcd-${number} "; then tepui volume rm etcd-${number}; fi
        tepui service update etcd ${JOINS} -e ETCD_INITIAL_CLUSTER=${list.join()}`);
      await add(run, number);
      await run.shell(`tepui service scale etcd ${number}`);
    }
  },
  async afterScaleDown(run) {
    for (const number of [5, 4]) await remove(run, number);
  },
  async expectMembers(run, count) {
    expect(await listMembers(run)).toEqual(Array(count).fill(expect.stringContaining(", started, ")));
  },
});
