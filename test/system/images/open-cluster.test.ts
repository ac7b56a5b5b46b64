// Cluster images outside namespaces, on a cluster without authentication.
// Guards: nothing.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { buildBusyboxArchive } from "../../../src/host/containers/busybox-image.ts";
import { freePorts } from "../../support/cluster.ts";
import { tepui } from "../../support/tepui.ts";
import { startImageCluster } from "./image-cluster.ts";

test("an OCI archive is copied to a second agent, and runs without a registry", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-images-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  await buildBusyboxArchive(join(dir, "busybox.tar"));
  const site = await startImageCluster(dir, `127.0.0.1:${await freePorts()}`, { agents: 2 });
  onTestFinished(site.destroy);
  const env = { TEPUI_MASTER: site.cluster.apis.join() };
  const loaded = await tepui(["image", "load", join(dir, "busybox.tar"), "--tag", "own", "--json"], { env });
  expect(JSON.parse(loaded.stdout)).toMatchObject([{ image: { owner: "", agents: [{}, {}] } }]);
  expect(await tepui(["run", "--image", "own", "--", "echo hi"], { env })).toMatchObject({
    code: 0,
    stdout: "hi\n",
  });
});
