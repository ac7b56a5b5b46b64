// The backups world: tasks write to volumes that are backed up, pruned, checked, moved and restored, while masters upload
// to the same repository, and machines, the network, the store and clocks fail. After healing, every volume must have a
// recent backup, and a prune must succeed, which it does only if no lock remains.
import { seededRandom } from "../../../src/kernel/random.ts";
import type { RunResult } from "../cluster/world.ts";
import { ScenarioWorld } from "../scenario-world.ts";
import { BackupMachines } from "./machines.ts";
import type { BackupsOptions } from "./options.ts";
import { Scenario } from "./scenario.ts";

export class BackupsWorld extends ScenarioWorld<BackupsOptions> {
  run(): Promise<RunResult> {
    const { seed, masters } = this.options;
    const machines = new BackupMachines(seededRandom(`${seed} storage`));
    return this.play(
      {
        options: {
          masters,
          agents: 4,
          tasks: ({ command }) => ({ runsFor: command === "serve" ? "365 days" : "5 s" }),
        },
        backups: machines,
        test: (cluster, world) => new Scenario(this.options, cluster, world, machines).play(),
      },
      ({ agents }) => ({
        written: agents.flatMap(({ volumes }) => [...volumes.contents.values()]).reduce((a, b) => a + b, 0),
        snapshots: [...machines.repositories.values()].reduce((sum, each) => sum + each.snapshots.size, 0),
      }),
    );
  }
}
