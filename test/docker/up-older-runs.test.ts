// A data directory that earlier releases have used several times, each time with a new agent id.
// Guards: nothing beyond test/docker/up-restart.test.ts.

import { expect, test } from "vitest";
import { installVersion } from "../support/old-version.ts";
import { localCluster } from "./up-data.ts";

test("the data of every run returns", async () => {
  const cluster = await localCluster(1);
  const release = async (revision: string) => cluster.up(await installVersion(revision));
  // The cluster then runs a containerd of its own.
  await cluster.machine.run("rm /run/containerd/containerd.sock");
  const first = await release("15205896");
  await cluster.create();
  // A run without its agent would give up this container's layer and start it afresh.
  await cluster.client.run("docker stop always");
  await first.stop("SIGINT");

  const second = await release("c7780866");
  await cluster.client.run(
    "docker run --name later -v later:/v busybox sh -c 'cat /a /v/b; echo a > /a; echo b > /v/b'",
  );
  await second.stop("SIGKILL");

  await cluster.up();
  expect(await cluster.client.run("docker start -a later; docker start always")).toBe("a\nb\nalways\n");
  await cluster.expectWhole(2);

  // The machine's containerd, which lacks the layers, is running after this.
  await cluster.site.powerCycle();
  await cluster.up();
  await cluster.expectWhole(3);
}, 300_000);
