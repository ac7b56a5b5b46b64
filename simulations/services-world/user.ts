// A user that creates, scales, upgrades and removes apps. It retries each request until it is acknowledged, so the
// desired state is always known.
import { changeApp, defaultSettings, remove } from "../../src/frameworks/services/definitions/index.ts";
import type { Services } from "../../src/frameworks/services/parts.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { below, between, chance, pick } from "../../src/kernel/random.ts";
import type { EventLoop, Life } from "../../src/simulation/virtual/event-loop.ts";
import type { Range } from "../../src/simulation/virtual/sim-disk.ts";
import { COMMAND_VARIABLES } from "../../src/simulation/virtual/sim-runtime.ts";
import type { Trace } from "../../src/simulation/virtual/trace.ts";
import type { ServicesMachine } from "./machine.ts";

export interface WantedApp {
  readonly instances: number;
  /** Changing it triggers an upgrade. */
  readonly release: number;
}

export interface UserParts {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly machines: readonly ServicesMachine[];
}

const IDS = ["/shop/web", "/shop/cart", "/mail"];
const INSTANCES_MAX = 8;
const PAUSE_MS: Range = { low: 100, high: 4_000 };
/** Time before a request is retried. */
const PATIENCE_MS = 5_000;
/** Long enough that apps run until they are killed. */
const FOR_EVER_MS = 1e9;

/** The environment variable that identifies an app's release. */
export const RELEASE = "RELEASE";

const noPast = { spec: () => undefined, wanted: () => undefined };

export class User {
  /** The acknowledged desired state. */
  readonly wanted = new Map<string, WantedApp>();
  changes = 0;
  readonly #parts: UserParts;
  readonly #life: Life = { name: "user", alive: true };
  #isAsking = false;
  #isOver = false;

  constructor(parts: UserParts) {
    this.#parts = parts;
  }

  start(): void {
    const { random } = this.#parts;
    this.#later(between(random, PAUSE_MS.low, PAUSE_MS.high), () => {
      if (this.#isOver) return;
      const id = pick(random, IDS);
      this.#isAsking = true;
      this.#ask(id, this.#draw(id));
    });
  }

  /** Stops making new changes. */
  stop(): void {
    this.#isOver = true;
  }

  whyNotDone(): string | null {
    return this.#isAsking ? "a change has not been acknowledged" : null;
  }

  #draw(id: string): WantedApp | null {
    const { random } = this.#parts;
    const now = this.wanted.get(id);
    if (now !== undefined && chance(random, 1 / 5)) return null;
    const isUpgrade = now === undefined || chance(random, 1 / 2);
    return {
      release: isUpgrade ? ++this.changes : now.release,
      instances: isUpgrade && now !== undefined ? now.instances : below(random, INSTANCES_MAX) + 1,
    };
  }

  #ask(id: string, app: WantedApp | null): void {
    const { loop, machines, trace, random } = this.#parts;
    let isAnswered = false;
    const force = chance(random, 1 / 2);
    const active = machines.find(({ services }) => services !== undefined);
    const { life, services } = active ?? {};
    if (life != null && services !== undefined) {
      // Runs as part of the services process, so that a paused or dead process does not respond.
      loop.schedule(0, life, () => {
        this.#change(services, id, app, force).then(
          (isTaken) => {
            if (isAnswered || !isTaken) return;
            isAnswered = true;
            trace.line("user", `has ${id} ${JSON.stringify(app)}`);
            if (app === null) this.wanted.delete(id);
            else this.wanted.set(id, app);
            this.#isAsking = false;
            this.start();
          },
          () => undefined,
        );
      });
    }
    this.#later(PATIENCE_MS, () => {
      if (isAnswered) return;
      isAnswered = true;
      this.#ask(id, app);
    });
  }

  async #change(services: Services, id: string, app: WantedApp | null, force: boolean): Promise<boolean> {
    if (app === null) {
      const removed = await services.change(remove("app", id).change, { force });
      // The app may already have been removed by a request whose response was lost.
      return removed.ok || removed.error.kind !== "locked";
    }
    const options = { partial: false, create: true, force };
    const edit = changeApp(id, definitionOf(app), options, noPast, defaultSettings);
    if (!edit.ok) throw new Error(JSON.stringify(edit.error));
    const changed = await services.change(edit.value.change, { force });
    return changed.ok;
  }

  #later(ms: number, action: () => void): void {
    this.#parts.loop.schedule(ms * 1_000, this.#life, action);
  }
}

function definitionOf({ instances, release }: WantedApp): object {
  const variables = { [RELEASE]: `${release}`, [COMMAND_VARIABLES.runMs]: `${FOR_EVER_MS}` };
  return { cmd: "simulated", cpus: 0.1, mem: 32, instances, portDefinitions: [], env: variables };
}
