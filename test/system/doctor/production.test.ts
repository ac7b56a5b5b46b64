// Follows docs/guides/production.md on a `tepui setup` cluster of three machines, with a real S3 server.
// Guards: nothing.
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { CHECKLIST } from "../../../src/cli/commands/doctor/checklist.ts";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { startTestCluster } from "../../support/cluster.ts";
import { ensureRclone } from "../../support/programs.ts";
import { tepui } from "../../support/tepui.ts";
import { doctor, parseReport, type Report } from "./report.ts";

const POLL = { timeout: 60_000, interval: 1_000 };

let cluster: SetupCluster;
let viewer: Environment;

beforeAll(async () => {
  cluster = await startSetupCluster({ agents: 1 });
  viewer = await cluster.user("kim", "viewer");
});

afterAll(() => cluster?.destroy());

const admin = (script: string) => cluster.workstation.run(`set -e\n${script}`, { env: cluster.admin });
const check = (flags = "") => doctor(cluster.workstation, `tepui doctor --production ${flags}`, viewer);
const failed = ({ findings }: Report) =>
  [...new Set(findings.filter(({ status }) => status === "failure").map(({ check }) => check))].sort();

test("a new cluster lacks only backups and namespaces, and passes once it has them", async () => {
  await admin("tepui volume create data");
  await vi.waitFor(async () => expect(failed(await check())).toEqual(["backups", "limits", "volumes"]), POLL);
  expect(failed(await check("--ignore backups,limits,volumes"))).toEqual([]);

  const { workstation } = cluster;
  const address = `${workstation.address}:9000`;
  await workstation.run("mkdir s3");
  const serve = ["serve", "s3", "s3", "--addr", address, "--auth-key", "backup,secret-key"];
  const s3 = workstation.start("s3", [await ensureRclone(), ...serve]);
  await vi.waitFor(() => expect(s3.log()).toContain(address), POLL);
  await admin(`export AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=secret-key
    echo open-sesame-1234 | tepui volume repository s3:http://${address}/backups/production --repository-password-file - --include-masters
    tepui volume backup data --every 1h
    tepui namespace create shop`);
  const report = await check();
  expect(report.problems).toEqual([]);
  expect(report.findings.map(({ check }) => check)).toEqual(expect.arrayContaining([...CHECKLIST]));
});

test("services without a standby fail the checklist, but not an ordinary run", async () => {
  for (const server of cluster.servers.slice(1)) await cluster.stop(server, "services");
  await vi.waitFor(async () => {
    expect((await check()).problems).toEqual([expect.stringMatching(/^failure services: no standby/)]);
  }, POLL);
  expect((await doctor(cluster.workstation, "tepui doctor", viewer)).problems).toEqual([]);
});

test("a development cluster fails the checklist", async () => {
  const local = await startTestCluster({ masters: 1, agents: 1 });
  onTestFinished(() => local.destroy());
  await local.ready();
  const { code, stdout } = await tepui([
    "doctor",
    "cluster",
    "--production",
    "--json",
    "--master",
    local.apis.join(","),
  ]);
  expect([code, failed(parseReport(stdout))]).toEqual([
    1,
    ["backups", "containerd", "limits", "masters", "services", "tls"],
  ]);
});
