// A user's own framework: a developer runs the gang scheduler of the guide on the workstation. Nobody restarts it, not
// even for a restore or a new CA.
import { expect } from "vitest";
import { installGangExample } from "../../../support/gang-example.ts";
import type { Cluster } from "../cluster.ts";
import { recovered } from "../probe.ts";
import type { Workload } from "./workload.ts";

const PORT = 8090;
const SPEC = {
  workers: 2,
  cpus: 0.1,
  mem: 32,
  // A reboot counts as a failure.
  retries: 10,
  image: "busybox",
  command: "exec sh -c ': witness lab/gang ; trap exit TERM; sleep 86400 & wait'",
};

export function gang(cluster: Cluster): Workload {
  const { workstation } = cluster;
  let token: string | undefined;
  const request = (flags: string) =>
    workstation.run(
      `curl -sS --fail-with-body --max-time 10 -H "Authorization: Bearer $TOKEN" ${flags} http://127.0.0.1:${PORT}/v1/workloads/lab/train`,
      { env: { TOKEN: token ?? "", SPEC: JSON.stringify(SPEC) } },
    );
  return {
    name: "gang",
    instances: { "lab/gang": SPEC.workers },
    async deploy() {
      await cluster.asAdmin("tepui namespace create lab --allow host-network");
      const env = await cluster.member("max", "lab", "developer");
      token = env.TEPUI_TOKEN;
      const cwd = await installGangExample(workstation.home);
      const command = [process.execPath, "main.ts", env.TEPUI_MASTER ?? "", String(PORT)];
      workstation.start("gangs", command, { cwd, env });
      await recovered(() => request(`-X PUT -H 'Content-Type: application/json' --data "$SPEC"`));
    },
    async check() {
      const running = { phase: "running" };
      expect(JSON.parse(await request(""))).toMatchObject({ state: running, tasks: [running, running] });
    },
  };
}
