// The backups world: tasks write to volumes that are backed up, pruned, checked, moved and restored, while masters upload
// to the same repository, and machines, the network, the store and clocks fail. After healing, every volume must have a
// recent backup, and a prune must succeed, which it does only if no lock remains.
import { seededRandom } from "../../../src/kernel/random.ts";
import { attempt } from "../../../src/testkit/attempt.ts";
import { toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { BackupMachines } from "./machines.ts";
import type { BackupsOptions } from "./options.ts";
import { Scenario } from "./scenario.ts";

export class BackupsWorld {
  readonly options: BackupsOptions;
  readonly #print: Printer | null;
  readonly #interrupted = new AbortController();

  constructor(options: BackupsOptions, print: Printer | null = null) {
    this.options = options;
    this.#print = print;
  }

  interrupt(): void {
    this.#interrupted.abort();
  }

  async run(): Promise<RunResult> {
    const { seed, masters } = this.options;
    const [{ signal }, print] = [this.#interrupted, this.#print];
    const machines = new BackupMachines(seededRandom(`${seed} storage`));
    const { failure, report, world } = await attempt({
      seed,
      options: {
        masters,
        agents: 4,
        signal,
        tasks: ({ command }) => ({ runsFor: command === "serve" ? "365 days" : "5 s" }),
      },
      backups: machines,
      ...(print && { print: (us, ...line) => print(Math.floor(us / 1_000 / TICK_MS), ...line) }),
      test: (cluster, each) => new Scenario(this.options, cluster, each, machines).play(),
      shouldInject: () => true,
    });
    const { commitIndex = 0, term = 0 } = world.mostUpToDate().master?.status() ?? {};
    const written = world.agents
      .flatMap(({ volumes }) => [...volumes.contents.values()])
      .reduce((a, b) => a + b, 0);
    const snapshots = [...machines.repositories.values()].reduce((sum, each) => sum + each.snapshots.size, 0);
    return {
      failure: failure === undefined || signal.aborted ? null : toCheckFailure("backups", failure.error),
      tick: Math.floor(report.virtualMs / TICK_MS),
      hash: report.hash,
      events: world.loop.events,
      interrupted: signal.aborted,
      counts: { written, committed: commitIndex, terms: term, snapshots },
    };
  }
}
