// One run of a framework's process in a test cluster. It can crash before, during or after a write to its store.
import type { RuntimePorts } from "../../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../../src/frameworks/runtime/steady-time.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import type { Clock } from "../../../../src/kernel/ports.ts";
import type { TestCluster } from "./cluster.ts";

interface Host {
  readonly cluster: TestCluster;
  /** How far the wall clock of the process is ahead. */
  readonly wallOffsetMs: number;
  /** The latency of a write, and that of its response. */
  writeMs(): number;
}

export class CoreProcess {
  /** Its timers end with the process. */
  readonly clock: Clock;
  readonly #host: Host;
  readonly #life = { name: "process", alive: true };
  readonly #writes = { name: "writes", alive: true };

  constructor(host: Host) {
    const clock = host.cluster.master.clockOf(this.#life);
    this.#host = host;
    this.clock = { ...clock, wallMs: () => asMillis(clock.wallMs() + host.wallOffsetMs) };
  }

  get isAlive(): boolean {
    return this.#life.alive;
  }

  ports<Entry>(write: (entry: Entry) => void): Pick<RuntimePorts<Entry>, "clock" | "persist" | "send"> {
    const { cluster } = this.#host;
    return {
      clock: steadyClock(this.clock, cluster.clock.wallMs()),
      send: (action) => (this.isAlive ? cluster.send(action) : undefined),
      persist: (groups) =>
        new Promise((resolve) => {
          cluster.master.clockOf(this.#writes).after(this.#host.writeMs(), () => {
            for (const entry of groups.flat()) write(entry);
            this.clock.after(this.#host.writeMs(), resolve);
          });
        }),
    };
  }

  /** The writes in flight still arrive. */
  crash(): void {
    this.#life.alive = false;
  }

  /** The writes in flight are lost, as when a successor takes the lease. */
  kill(): void {
    this.crash();
    this.#writes.alive = false;
  }
}
