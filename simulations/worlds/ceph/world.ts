// The Ceph world: a service writes to volumes on Ceph, while faults hit their holder, and each step of the agents that
// take over.
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";
import type { CephOptions } from "./options.ts";
import { Scenario } from "./scenario.ts";

export class CephWorld extends ScenarioWorld<CephOptions> {
  async run(): Promise<RunResult> {
    let scenario: Scenario | undefined;
    const result = await this.play(
      {
        options: { masters: this.options.masters, agents: 4, ceph: true },
        test: (cluster, world) => {
          scenario = new Scenario(this.options, cluster, world);
          return scenario.play();
        },
      },
      ({ ceph }) => ({ written: scenario?.checker.writes ?? 0, fenced: ceph.blocklist.size }),
    );
    return { ...result, situations: scenario?.faults.situations ?? {} };
  }
}
