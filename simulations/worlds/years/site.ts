// What the people of the years world can do: send requests, which must be accepted, and wait for their effects.
import { assertDefined } from "../../../src/kernel/assert.ts";
import { errorMessage } from "../../../src/kernel/errors.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import type { Command } from "../../../src/state/commands.ts";
import { localClient } from "../../../src/testkit/built-ins/local-api.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { CheckFailure } from "../../checkers/check.ts";
import { problemsOf } from "../../checkers/years/problems.ts";
import { DAY_MS } from "./calendar.ts";

const WAIT_MS_MAX = 600_000;
/** Longer than the timeout of every connection. */
const NEAR_TIMER_MS_MAX = 100_000;
/** The leader checks its deadlines in this time. */
const MORNING_MS = 200;

export class Site {
  readonly world: ClusterWorld;
  readonly random: Random;
  readonly situations: Record<string, number> = {};
  writes = 0;
  readonly #client = localClient(() => this.world.builtIns.api);

  constructor(world: ClusterWorld, seed: string) {
    this.world = world;
    this.random = seededRandom(`${seed} people`);
  }

  get day(): number {
    return Math.floor(this.world.loop.now / 1_000 / DAY_MS);
  }

  count(situation: string): void {
    this.world.trace.line("years", `day ${this.day}: ${situation}`);
    this.situations[situation] = (this.situations[situation] ?? 0) + 1;
  }

  /** Reads from the API of the services and the jobs. */
  get<Body>(path: string): Promise<Body> {
    return accepted(`GET ${path}`, this.#client.get<Body>(path));
  }

  send<Body>(method: "POST" | "PUT" | "DELETE", path: string, body?: object): Promise<Body> {
    this.writes += 1;
    return accepted(`${method} ${path}`, this.#client.send<Body>(method, path, body));
  }

  async submit(command: Command): Promise<void> {
    this.writes += 1;
    const outcome = await assertDefined(this.world.leader()?.master ?? undefined, "leader").submit(command);
    if (outcome.kind !== "done") throw refusal(command.kind, JSON.stringify(outcome));
  }

  async createNamespace(name: string, fields: object = {}): Promise<void> {
    await accepted(
      `namespace ${name}`,
      this.world.operator.post("/tepui/v1/namespaces", { name, ...fields }),
    );
    await this.world.builtIns.active?.ports?.namespaces.refresh();
  }

  async until(expected: string, condition: () => boolean): Promise<void> {
    if (await this.world.operator.until(condition, WAIT_MS_MAX)) return;
    const problems = problemsOf(this.world).map(({ text }) => text);
    throw new CheckFailure("convergence", `timed out waiting until ${expected}`, { problems });
  }

  /** Waits for the deployments and the runs. */
  finishWork(): Promise<void> {
    return this.until("all deployments and runs have ended", () => {
      const { services, jobs } = this.world.builtIns.active ?? {};
      const runs = [...(jobs?.state().runs.values() ?? [])];
      return services?.state().deployments.size === 0 && runs.every(({ run }) => run.end !== undefined);
    });
  }

  async skipToNextDay(): Promise<void> {
    const { loop, operator } = this.world;
    loop.skip((this.day + 1) * DAY_MS * 1_000 - loop.now, NEAR_TIMER_MS_MAX * 1_000);
    await operator.until(() => false, MORNING_MS);
  }
}

function accepted<Value>(request: string, response: Promise<Value>): Promise<Value> {
  return response.catch((error: unknown) => {
    throw refusal(request, errorMessage(error));
  });
}

function refusal(request: string, reason: string): CheckFailure {
  return new CheckFailure("nothing-refused", "a request was refused", { request, reason });
}
