// A user that creates, scales, upgrades, rebalances and removes apps. It retries each change until it is acknowledged, so
// the desired state is always known.
import { changeApp, defaultSettings, remove } from "../../../src/frameworks/services/definitions/index.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { below, between, chance, pick } from "../../../src/kernel/random.ts";
import type { EventLoop, Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../../src/testkit/virtual/sim-disk.ts";
import { COMMAND_VARIABLES } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { Trace } from "../../../src/testkit/virtual/trace.ts";
import { type Check, CheckFailure, createCheck } from "../../checkers/check.ts";
import type { ServicesMachine } from "./machine.ts";

export interface DesiredApp {
  readonly instances: number;
  /** Changing it triggers an upgrade. */
  readonly release: number;
}

export interface UserOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly trace: Trace;
  readonly machines: readonly ServicesMachine[];
  /** Replaces fields of every app definition. */
  readonly overrides?: object;
  /** The top-level group of all apps, which allows them the role of its name. */
  readonly group?: string;
}

const check: Check = createCheck("definitions-are-valid");

const IDS = ["/shop/web", "/shop/cart", "/mail"];
const INSTANCES_MAX = 8;
const PAUSE_MS: Range = { low: 100, high: 4_000 };
/** Time before a request is retried. */
const TIMEOUT_MS = 5_000;
/** Long enough that apps run until they are killed. */
const FOREVER_MS = 1e9;

/** The environment variable that identifies an app's release. */
export const RELEASE = "RELEASE";

const noHistory = { spec: () => undefined, desiredState: () => undefined };

export class User {
  /** The acknowledged desired state. */
  readonly desired = new Map<string, DesiredApp>();
  changes = 0;
  readonly #deps: UserOptions;
  readonly #ids: readonly string[];
  readonly #life: Incarnation = { name: "user", alive: true };
  #isPending = false;
  #isStopped = false;

  constructor(deps: UserOptions) {
    this.#deps = deps;
    this.#ids = IDS.map((id) => (deps.group === undefined ? id : `/${deps.group}${id}`));
  }

  start(): void {
    const { random } = this.#deps;
    this.#later(between(random, PAUSE_MS.low, PAUSE_MS.high), () => {
      if (this.#isStopped) return;
      const id = pick(random, this.#ids);
      this.#isPending = true;
      this.#request(id, this.#draw(id));
    });
  }

  /** Makes this one change, and no random ones. */
  deployOnly(id: string, app: DesiredApp): void {
    this.stop();
    this.#isPending = true;
    this.#request(id, app);
  }

  /** Stops making new changes. */
  stop(): void {
    this.#isStopped = true;
  }

  whyNotDone(): string | null {
    return this.#isPending ? "a change has not been acknowledged" : null;
  }

  #draw(id: string): DesiredApp | null {
    const { random } = this.#deps;
    const now = this.desired.get(id);
    if (now !== undefined && chance(random, 1 / 5)) return null;
    const isUpgrade = now === undefined || chance(random, 1 / 2);
    return {
      release: isUpgrade ? ++this.changes : now.release,
      instances: isUpgrade && now !== undefined ? now.instances : below(random, INSTANCES_MAX) + 1,
    };
  }

  #request(id: string, app: DesiredApp | null): void {
    const { loop, machines, trace, random } = this.#deps;
    let isSettled = false;
    const force = chance(random, 1 / 2);
    const active = machines.find(({ services }) => services !== undefined);
    const { life, services } = active ?? {};
    if (life != null && services !== undefined) {
      // Runs as part of the services process, so that a paused or dead process does not respond.
      loop.schedule(0, life, () => {
        this.#change(services, id, app, force).then(
          (isAccepted) => {
            if (isSettled || !isAccepted) return;
            isSettled = true;
            trace.line("user", `has ${id} ${JSON.stringify(app)}`);
            if (app === null) this.desired.delete(id);
            else this.desired.set(id, app);
            this.#isPending = false;
            this.start();
          },
          (error: unknown) => {
            // Any other error is the end of the process's term.
            if (error instanceof CheckFailure)
              this.#later(0, () => {
                throw error;
              });
          },
        );
      });
    }
    this.#later(TIMEOUT_MS, () => {
      if (isSettled) return;
      isSettled = true;
      this.#request(id, app);
    });
  }

  async #change(services: Services, id: string, app: DesiredApp | null, force: boolean): Promise<boolean> {
    services.rebalance(this.#ids, { dryRun: false }).catch(() => undefined);
    if (app === null) {
      const removed = await services.change(remove("app", id).change, { force });
      // The app may already have been removed by a request whose response was lost.
      return removed.ok || removed.error.kind !== "locked";
    }
    const options = { partial: false, create: true, force };
    const edit = changeApp(
      id,
      { ...definitionOf(app), ...this.#deps.overrides },
      options,
      noHistory,
      defaultSettings,
    );
    const changed = edit.ok ? await services.change(edit.value.change, { force }) : edit;
    if (changed.ok) return true;
    const { error } = changed;
    const isTemporary = error.kind === "locked" || error.status === 503;
    check(isTemporary, "a definition was refused", () => ({ id, error }));
    return false;
  }

  #later(ms: number, action: () => void): void {
    this.#deps.loop.schedule(ms * 1_000, this.#life, action);
  }
}

function definitionOf({ instances, release }: DesiredApp): object {
  const variables = { [RELEASE]: `${release}`, [COMMAND_VARIABLES.runMs]: `${FOREVER_MS}` };
  return { cmd: "simulated", cpus: 0.1, mem: 32, instances, portDefinitions: [], env: variables };
}
