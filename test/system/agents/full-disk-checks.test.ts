// On a full disk, an agent still runs health checks, and a user can enter a container to free space.
// Guards: nothing.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { chooseRuntime } from "../../../src/host/containers/prepare-runtime.ts";
import { eventually, startTestCluster } from "../../support/cluster.ts";
import { ManualScheduler } from "../../support/manual-scheduler.ts";
import { sandboxFile } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";

const sh = (script: string) => promisify(execFile)("sh", ["-ec", script]);

test.each(["process", "containerd"] as const)(
  "a %s task stays healthy until its check fails",
  async (kind) => {
    const directory = await mkdtemp(join(tmpdir(), "tepui-full-"));
    const dataDirectory = join(directory, "cluster");
    const disk = join(dataDirectory, "a1");
    await mkdir(disk, { recursive: true });
    // A full tmpfs would still accept directories.
    const file = join(directory, "disk.img");
    await sh(`truncate --size 32M ${file}; mkfs.ext4 -q -m 0 -b 1024 ${file}; mount -o loop ${file} ${disk}`);
    onTestFinished(async () => void (await sh(`umount -lR ${disk}; rm -r ${directory}`)));
    const runtime = await chooseRuntime(kind, directory);
    onTestFinished(() => runtime.close());
    const { agentFlags, image } = runtime;
    const cluster = await startTestCluster({ masters: 1, agents: 1, agentFlags, dataDirectory });
    onTestFinished(async () => void (await cluster.stop({ keepTasks: false })));
    await cluster.ready();
    const scheduler = new ManualScheduler(cluster, { name: "checks on a full disk" });
    await scheduler.start();
    onTestFinished(() => scheduler.stop());
    const command = "touch $MESOS_SANDBOX/ok; sleep 600";
    const health_check = {
      type: "COMMAND",
      command: { value: "test -e $MESOS_SANDBOX/ok" },
      delay_seconds: 0,
      interval_seconds: 0.1,
      grace_period_seconds: 60,
      consecutive_failures: 1,
    } as const;
    const request = { id: "db", cpus: 0.5, mem: 64, command, ...(image === null ? {} : { image }) };
    await scheduler.launch(request, { info: { health_check } });
    const statuses = () => scheduler.statuses.get("db") ?? [];
    await eventually("a passed check", () => statuses().some(({ healthy }) => healthy === true));
    const marker = await sandboxFile(cluster, "db", "ok");

    const filler = join(disk, "filler");
    onTestFinished(() => rm(filler, { force: true }));
    // The agent frees a few blocks while it runs checks, so the writer keeps trying.
    for (let round = 0; round < 10; round++) {
      await sh(`dd if=/dev/zero bs=1024 >>${filler} || sync -f ${filler}`);
      await setTimeout(200);
    }
    expect(statuses().filter(({ healthy }) => healthy === false)).toEqual([]);

    if (kind === "process") await rm(marker);
    else {
      const script = "rm $MESOS_SANDBOX/ok";
      const exec = await tepui(["exec", "--master", cluster.apis.join(), "db", "--", "sh", "-c", script]);
      expect(exec.stderr).not.toMatch(/no space/i);
    }
    await scheduler.until("db", "TASK_KILLED");
    expect(statuses().find(({ healthy }) => healthy === false)?.message).toContain("exited with status 1");
  },
);
