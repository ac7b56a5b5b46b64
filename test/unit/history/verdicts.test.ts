// At random moments of simulated histories, the CLI and the web UI give the same verdicts. The CLI asks the running
// frameworks, and the web UI's views read the masters' state.
// Guards: nothing.
import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { type Features, PRESETS } from "../../../simulations/worlds/workloads/features.ts";
import { workloadsSwarm } from "../../../simulations/worlds/workloads/options.ts";
import { WorkloadsWorld } from "../../../simulations/worlds/workloads/world.ts";
import type { RunDetail } from "../../../src/cli/client/runs.ts";
import { detailsTable } from "../../../src/cli/commands/job/list-show.ts";
import { servicesTable } from "../../../src/cli/commands/service/list-show.ts";
import type { Line } from "../../../src/cli/output/terminal.ts";
import { renderRun } from "../../../src/frameworks/jobs/api/render.ts";
import type { ApiContext } from "../../../src/frameworks/services/api/context.ts";
import { listOutcomes } from "../../../src/frameworks/services/api/handlers/outcomes.ts";
import { AppRenderer } from "../../../src/frameworks/services/api/render/apps.ts";
import type { Outcome } from "../../../src/frameworks/services/core/deployments/outcomes.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import { inflate } from "../../../src/frameworks/services/store/codec.ts";
import type { ApiRequest } from "../../../src/frameworks/shared/api/request.ts";
import { diagnoseByName } from "../../../src/history/views/diagnoses.ts";
import { jobDetail } from "../../../src/history/views/jobs.ts";
import { serviceDetail } from "../../../src/history/views/services.ts";
import type { AppView } from "../../../src/host/definitions/service-types.ts";
import { isDeepEqual } from "../../../src/kernel/deep-equal.ts";
import { between, seededRandom } from "../../../src/kernel/random.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { ServicesMachine } from "../../../src/testkit/built-ins/services-machine.ts";

const TICKS = 5_000;
/** A framework decides before the masters have committed, so a verdict counts only if it has lasted for this long. */
const COMMIT_US = 300_000;
const PAUSE_US_MAX = 1_500_000;

function firstRow([, row = ""]: readonly Line[]): string {
  return typeof row === "string" ? row : stripVTControlCharacters(row.text);
}

function outcomeOf(services: Services, service: string): Outcome | undefined {
  const request = { query: new URLSearchParams({ service }) } as ApiRequest;
  const { content } = listOutcomes({ services } as unknown as ApiContext, request);
  return content?.kind === "json" ? (content.value as { outcomes: Outcome[] }).outcomes[0] : undefined;
}

/** What `tepui service ls` prints, and what a command that follows a deployment learns. */
function serviceVerdicts(services: Services, state: ClusterState) {
  const renderer = new AppRenderer(services.state(), state.wall);
  const diagnoses = diagnoseByName(state, "", inflate);
  return [...services.state().desired.specs].flatMap(([id, { kind, definition }]) => {
    if (kind !== "app") return [];
    const app = renderer.render(definition, new Set(["counts", "deployments"] as const)) as AppView;
    const [head = "", tail = ""] = firstRow(servicesTable([app], [], diagnoses)).split(app.version);
    const labels = tail.trim().split(", ").filter(Boolean);
    const counts = head.split(/ +/)[1];
    return { id, version: app.version, counts, labels, outcome: outcomeOf(services, id)?.status };
  });
}

/** The states that `tepui job runs` prints. */
function runVerdicts({ jobs }: ServicesMachine) {
  const state = jobs?.state();
  const active = [...(state?.runs.values() ?? [])].filter(
    ({ run }) => !run.end && state?.jobs.has(run.jobId),
  );
  return active.map((each) => {
    const [id = "", , , shown] = firstRow(detailsTable([renderRun(each, false) as RunDetail])).split(/ +/);
    return { id, jobId: each.run.jobId, state: shown };
  });
}

function compareService(cli: ReturnType<typeof serviceVerdicts>[number], state: ClusterState): string {
  const web = serviceDetail(state, cli.id, inflate);
  const what = JSON.stringify({ cli, web }, (name, value) => (name === "instances" ? undefined : value));
  expect(web?.version, what).toBe(cli.version);
  if (web === null) return "";
  const [deployment] = web.deployments;
  if (web.cause !== null || web.status === "awaiting promotion")
    expect(cli.labels, what).toContain(web.status);
  // An empty status means that all is well, and nothing else does.
  if (cli.labels.length === 0) expect(["running", "stopped"], what).toContain(web.status);
  if (web.status === "running") expect(cli.counts, what).toBe(`${web.running}/${web.wanted}`);
  expect(deployment !== undefined, what).toBe(["running", "paused", "failing"].includes(cli.outcome ?? ""));
  if (deployment === undefined)
    expect(web.versions.find(({ version }) => version === cli.version)?.outcome ?? "finished", what).toBe(
      cli.outcome,
    );
  if (cli.outcome === "failing") expect(deployment?.failure, what).toBeDefined();
  if (web.status === "crash loop" && deployment?.failure) expect(web.updated, what).toBeLessThan(web.wanted);
  return `service ${web.status}, deployment ${cli.outcome}`;
}

function compareRun(cli: ReturnType<typeof runVerdicts>[number], state: ClusterState): string {
  const web = jobDetail(state, cli.jobId, inflate, false)?.history.find(({ id }) => id === cli.id);
  expect(web?.state, JSON.stringify({ cli, web })).toBe(cli.state);
  return `run ${cli.state}`;
}

class ComparedWorld extends WorkloadsWorld {
  /** The verdicts on which both have agreed. */
  readonly agreed = new Set<string>();
  readonly #random = seededRandom(`${this.options.seed} moments`);

  compareLater(): void {
    this.#after(between(this.#random, 0, PAUSE_US_MAX), () => {
      const before = this.#read();
      this.#after(COMMIT_US, () => {
        const now = this.#read();
        if (before && now) this.verdict.guard(() => this.#compare(before, now));
        // The world's later phases only settle the cluster.
        if (this.tick() < TICKS) this.compareLater();
        else this.interrupt();
      });
    });
  }

  #compare(before: Reading, { state, services, runs }: Reading): void {
    const hasLasted = (verdict: object) =>
      [...before.services, ...before.runs].some((each) => isDeepEqual(each, verdict));
    for (const each of services.filter(hasLasted)) this.agreed.add(compareService(each, state));
    for (const each of runs.filter(hasLasted)) this.agreed.add(compareRun(each, state));
  }

  #read(): Reading | undefined {
    const state = this.masters.find(({ master }) => master?.status().ready)?.master?.state();
    const process = this.frameworks
      .filter((each) => each instanceof ServicesMachine)
      .find((each) => each.services);
    if (state === undefined || process?.services === undefined) return undefined;
    return { state, services: serviceVerdicts(process.services, state), runs: runVerdicts(process) };
  }

  #after(us: number, run: () => void): void {
    this.loop.schedule(us, { name: "verdicts", alive: true }, run);
  }
}

interface Reading {
  readonly state: ClusterState;
  readonly services: ReturnType<typeof serviceVerdicts>;
  readonly runs: ReturnType<typeof runVerdicts>;
}

/** Without faults, a framework's decision is committed within `COMMIT_US`. */
const CALM = { faults: false, failovers: false, silentLeader: false, longDrains: false, longHolds: false };
const ROLLOUTS = { ...PRESETS.rollouts, ...CALM, jobs: false, updates: true, lostAgent: false };
const ONE_SERVICE = { ...ROLLOUTS, oneService: true, atQuota: false, constraints: false, crashes: false };
const CRASHES = { ...ONE_SERVICE, brokenVersions: true, canaries: false, healthChecks: false };
const CANARIES = { ...ONE_SERVICE, brokenVersions: false, canaries: true, healthChecks: true };
/** Any change of the product changes what a seed does, so further seeds run until the verdicts have occurred. */
const SEEDS_MAX = 20;

test.each<[string, Partial<Features>, readonly string[]]>([
  ["broken versions", CRASHES, ["crash loop", "deployment failing"]],
  ["canaries", CANARIES, ["starting", "deployment paused", "deployment finished"]],
  ["drains", { ...ROLLOUTS, drains: true, waitingDrains: true }, ["service drain"]],
  [
    "a full queue",
    { ...PRESETS.queue, ...CALM, apps: true },
    ["run waiting", "run running", "service running"],
  ],
])(
  "the CLI and the web UI agree in worlds with %s",
  async (_, features, expected) => {
    let missing = expected;
    for (let seed = 1; missing.length > 0 && seed <= SEEDS_MAX; seed++) {
      const world = new ComparedWorld(workloadsSwarm(String(seed), TICKS, features));
      world.compareLater();
      expect((await world.run()).failure, `seed ${seed}`).toBeNull();
      missing = missing.filter((verdict) => !world.agreed.values().some((each) => each.includes(verdict)));
    }
    expect(missing).toEqual([]);
  },
  120_000,
);
