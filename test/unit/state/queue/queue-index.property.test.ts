// The leader's index misses nothing. Its lists of agents agree with a scan after each change, and once the leader has been idle
// until its next review, a pass with no memory finds nothing to do. The idle pass is off, so only events and timeouts start one.
import { expect, it, onTestFinished } from "vitest";
import { checkAgentLists } from "../../../../simulations/checkers/state/check-queue-index.ts";
import { describeEvent } from "../../../../src/debugger/index.ts";
import { asMillis, asWallMillis } from "../../../../src/kernel/ids.ts";
import type { Random } from "../../../../src/kernel/ports.ts";
import { between, pick, seededRandom } from "../../../../src/kernel/random.ts";
import { REVIEW_MS_PER_DEMAND, SEARCH_PAUSE_MS_MAX } from "../../../../src/state/scheduling/limits.ts";
import { decideSchedulingPass } from "../../../../src/state/scheduling/pass.ts";
import { QueueIndex } from "../../../../src/state/scheduling/queue-index/queue-index.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { SEED } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { FOREVER, Lab } from "./lab.ts";

const YEAR_MS = 365 * 24 * 3_600_000;
/** A pass that always runs also pauses between its searches. */
const DELAY_MS_MAX = SEARCH_PAUSE_MS_MAX + 200;
const STEPS = 12;

class CheckedLab extends Lab {
  readonly missed: string[] = [];
  checks = 0;

  constructor(options: Omit<ConstructorParameters<typeof Lab>[0], "idlePassMs">) {
    super({ ...options, idlePassMs: YEAR_MS });
    this.cluster.listeners.push({ onEvent: () => this.#check() });
  }

  override async run(seconds: number): Promise<void> {
    for (let part = 0; part < 8; part++) {
      await this.cluster.run((seconds * 1_000) / 8);
      this.#check();
    }
  }

  #check(): void {
    const { state, wallOffsetMs } = this.cluster;
    const demands = [...state.preemption.statements.values()].flatMap((each) => each.demands);
    const now = asMillis(this.cluster.now - DELAY_MS_MAX - REVIEW_MS_PER_DEMAND * demands.length);
    if (now < state.time) return;
    const wall = asWallMillis(now + wallOffsetMs);
    const decision = decideSchedulingPass(state, { now, wall, searches: new SearchSchedule() });
    if (state.preemption.holds.size > 0) this.checks++;
    if (decision.kind === "accepted")
      for (const event of decision.events) this.missed.push(`${now} ${describeEvent(event)}`);
  }
}

function submitJob(lab: Lab, random: Random, id: string, scale: number): Promise<void> {
  const limit = pick(random, [0, 0, 1, 1, 1]) * between(random, 10, scale);
  const seconds = pick(random, [between(random, 1, scale), between(random, 1, scale), FOREVER]);
  const run = {
    role: pick(random, ["a", "b", "c"]),
    owner: pick(random, ["ann", "bob"]),
    cpus: between(random, 1, 4),
    ...pick(random, [{}, {}, { instances: 3 }, { instances: 2, gang: true }, { backfill: true }]),
    ...(limit > 0 && { timeLimitSeconds: limit }),
  };
  const behavior = pick(random, [{}, {}, {}, { ignoresLimit: true }, { stopMs: 40_000 }, { fails: true }]);
  return lab.job(id, seconds, run, () => behavior);
}

async function putService(lab: Lab, random: Random): Promise<void> {
  const id = pick(random, ["/a/web", "/b/db"]);
  const role = id.slice(1, 2);
  const runMs = pick(random, [FOREVER, FOREVER, 100, 90_000]);
  await lab.service(id, {
    role,
    cpus: between(random, 1, 3),
    instances: between(random, 1, 2),
    backoffSeconds: 200,
  });
  let crashes = 3;
  lab.behaviors.set(id, () => ({ runMs: crashes-- > 0 ? runMs : FOREVER, fails: true }));
}

/** The cores ask for such an agent's offers every few seconds, so the window is short. */
async function maintain(lab: Lab, random: Random): Promise<void> {
  const nanoseconds = (ms: number) => BigInt(ms) * 1_000_000n;
  const start = nanoseconds(lab.cluster.clock.wallMs() + between(random, 0, 60_000));
  const unavailability = { start, duration: nanoseconds(between(random, 1, 60_000)) };
  const machines = [{ hostname: pick(random, ["a0", "a1"]) }];
  lab.cluster.submit({ kind: "update-maintenance-schedule", windows: [{ machines, unavailability }] });
  await lab.run(130);
  lab.cluster.submit({ kind: "update-maintenance-schedule", windows: [] });
}

async function runHistory(random: Random): Promise<CheckedLab> {
  const lab = new CheckedLab({
    cpus: pick(random, [
      [4, 4],
      [4, 2, 6],
    ]),
    preemption: pick(random, [true, true, false]),
    roles: pick(random, [{}, { a: { guarantees: { cpus: 3 } } }, { b: { limits: { cpus: 4 } } }]),
  });
  const scale = pick(random, [100, 1_000, 1_000, 20_000]);
  // Only a long queue has a tail, which is searched less often.
  for (let more = pick(random, [0, 0, 0, 12]); more > 0; more--)
    await submitJob(lab, random, `more${more}`, scale);
  for (let step = 0; step < STEPS; step++) {
    const kind = pick(random, ["job", "job", "job", "job", "service", "maintenance"]);
    if (kind === "job") await submitJob(lab, random, `job${step}`, scale);
    else if (kind === "service") await putService(lab, random);
    else await maintain(lab, random);
    await lab.run(between(random, 0, scale / 4));
  }
  await lab.run(2 * scale);
  return lab;
}

it("misses no start, hold or release in random histories", async () => {
  const { nextPassAt } = QueueIndex.prototype;
  onTestFinished(() => void Object.assign(QueueIndex.prototype, { nextPassAt }));
  QueueIndex.prototype.nextPassAt = function (state, now, wall) {
    checkAgentLists(this, state);
    return nextPassAt.call(this, state, now, wall);
  };
  let checks = 0;
  for (let number = 0; number < someOf(100); number++) {
    const lab = await runHistory(seededRandom(`${SEED} ${number}`));
    expect({ number, missed: lab.missed.slice(0, 3) }).toEqual({ number, missed: [] });
    checks += lab.checks;
  }
  expect(checks).toBeGreaterThan(someOf(1_000));
});
