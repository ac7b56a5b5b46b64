// A member runs real Snakemake with the profile in examples/snakemake, on a cluster with the settings of `tepui setup`.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { RunDetail } from "../../../src/cli/client/runs.ts";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { ensureSnakemake } from "../../support/programs.ts";

const PROFILE = join(import.meta.dirname, "../../../examples/snakemake");
const SNAKEFILE = `
rule parts:
    input: expand("out/{n}", n=range(50))

rule part:
    output: "out/{n}"
    resources: mem="500MB", runtime="10m", tepui_flags="--priority 3"
    shell: "if [ {wildcards.n} = 17 ]; then echo diverged-$((6 * 7)) >&2; exit 3; fi; echo $TEPUI_RUN > {output}"

rule naps:
    input: expand("naps/{n}", n=range(90))

rule nap:
    output: "naps/{n}"
    threads: 2
    shell: "touch asleep; sleep 900"
`;

let cluster: SetupCluster;
let env: Environment;
let snakemake: string;

vi.setConfig({ testTimeout: 600_000, hookTimeout: 400_000 });

const run = (script: string) => cluster.workstation.run(script, { env });
const runsOf = async (rule: string): Promise<readonly RunDetail[]> =>
  JSON.parse(await run(`tepui job runs snakemake-${rule} --json`));

beforeAll(async () => {
  snakemake = `${await ensureSnakemake()}/snakemake --profile ${PROFILE}`;
  cluster = await startSetupCluster({ masters: 1, agents: 1 });
  const { workstation, admin } = cluster;
  await workstation.run(
    "tepui namespace create lab --allow plain-processes --allow host-network --allow root=all --max share=100",
    { env: admin },
  );
  env = await cluster.member("kim", "lab", "developer");
  await workstation.write(join(workstation.home, "Snakefile"), SNAKEFILE);
});

afterAll(() => cluster?.destroy());

test("50 jobs run as submissions, and Snakemake reports the one that fails", async () => {
  const { code, stderr } = await cluster.workstation.shell(`${snakemake} --keep-going parts`, { env });
  const written = (await run("cat out/* || true")).trim().split("\n");
  expect([code, written.length], stderr).toEqual([1, 49]);
  const runs = await runsOf("part");
  const failed = runs.filter(({ id }) => !written.includes(id));
  expect(failed).toMatchObject([
    { outcome: "failed", owner: "lab:kim", mem: 500, timeLimitSeconds: 600, priority: 3 },
  ]);
  expect(stderr).toContain(`external_jobid: ${failed[0]?.id}`);
  expect(await run(`tepui job logs ${failed[0]?.id} 2>&1`)).toContain("diverged-42");
  expect(JSON.parse(await run("tepui job ls --json"))).toEqual([]);
});

test("Ctrl-C during the submissions stops all runs, and cancelling 50 ids takes less than 2 s", async () => {
  // With job control, Snakemake gets its own process group, as in a terminal.
  const log = await run(`set -m
    ${snakemake} naps > log 2>&1 &
    until [ -e asleep ] && [ "$(grep -c 'with external jobid' log)" -ge 50 ]; do kill -0 $! || break; sleep 0.3; done
    kill -INT -$!; wait; cat log`);
  // Snakemake reports a cancel command that fails or exceeds its 2 s.
  expect(log).not.toContain("cluster-cancel failed");
  const outcomes = async () => [...new Set((await runsOf("nap")).map(({ outcome }) => outcome))];
  await expect.poll(outcomes, { timeout: 20_000, interval: 1_000 }).not.toContain(null);
  // The run that was being submitted may fail first, because Snakemake deletes its script.
  const runs = await runsOf("nap");
  const ids = runs.map(({ id }) => id);
  expect(runs.filter(({ outcome }) => outcome === "stopped").length).toBeGreaterThanOrEqual(50);

  // The sidecar would hide a cancel command that stops nothing, so that is measured alone, on retries that wait.
  const curl = 'curl -fsS -o /dev/null --cacert "$TEPUI_CA" -H "Authorization: Bearer $TEPUI_TOKEN"';
  const tooLarge = `--json '{"mem": 9000}'`;
  await run(
    `${curl} ${tooLarge} https://$TEPUI_MASTER/tepui/v1/pass/services/v1/jobs/lab.snakemake-nap/runs/{${ids}}/actions/retry`,
  );
  expect(await outcomes()).toEqual([null]);
  await run(`timeout 2 ${PROFILE}/cancel.sh ${ids.join(" ")}`);
  await expect.poll(outcomes, { timeout: 20_000, interval: 1_000 }).toEqual(["stopped"]);
});
