// The master and every framework agree on where a task fits. Each generated definition runs twice on the same generated
// cluster: once with only ordinary offers, where the framework decides alone, and once with only the master's grants.
// Guards: nothing.
import { describe, expect, it } from "vitest";
import { pick, seededRandom } from "../../../../src/kernel/random.ts";
import { SEED } from "../../../support/seeded.ts";
import { type ClusterSpec, generateCluster } from "./clusters.ts";
import { accepts, type Subject } from "./connect.ts";
import { Generator } from "./generator.ts";
import { SUBJECTS } from "./subjects.ts";
import { Trial } from "./trial.ts";

const VARIED_CASES = 80;

/** Validation refuses every definition with one of these fields. */
const REFUSED_FIELDS: readonly string[] = [
  "app.container.docker.credential",
  "app.container.docker.credential.principal",
  "app.container.docker.credential.secret",
  "pod.linuxInfo.seccomp",
  "pod.linuxInfo.seccomp.profileName",
  "pod.linuxInfo.seccomp.unconfined",
];

/** The master refuses such a launch aloud. It cannot tell a CNI network that only other agents have from a mistake. */
const INVALID_TASK = /^(Invalid|The limit|The workload|The task is in|Network '\w+' does not exist)/;

async function run(
  subject: Subject<unknown>,
  definition: unknown,
  cluster: ClusterSpec,
  mode: Trial["mode"],
) {
  const trial = new Trial(cluster, mode);
  await subject.start(trial, definition);
  await trial.run();
  return trial;
}

function disagreementOf(offered: Trial, granted: Trial, statesDemand = true): string | undefined {
  const refusals = [...offered.refusals, ...granted.refusals];
  if (refusals.length > 0) return refusals.find((message) => !INVALID_TASK.test(message));
  const [unused] = granted.unusedGrants.values();
  if (unused !== undefined) return `the framework did not use a grant on ${unused}`;
  // With several agents, the first choice can decide how many more tasks fit.
  const expected = Math.min(offered.launched.length, offered.cluster.agents.length === 1 ? Infinity : 1);
  return statesDemand && granted.launched.length < expected
    ? `the framework launches ${offered.launched.length} tasks, but the master grants ${granted.launched.length}`
    : undefined;
}

describe.each(Object.entries(SUBJECTS))("a generated %s", (kind, subject) => {
  const random = seededRandom(`${kind} ${SEED}`);
  const generator = new Generator(kind, random, (definition) => accepts(subject, definition));
  const { definitions, missing } = generator.coverFields(subject.examples);
  const varied = Array.from({ length: VARIED_CASES }, () => generator.vary(pick(random, subject.examples)));

  it("has each field of its schema in some case", () => {
    expect(subject.examples.filter((each) => !accepts(subject, each))).toEqual([]);
    expect(missing).toEqual(REFUSED_FIELDS.filter((path) => path.startsWith(`${kind}.`)));
  });

  it("launches wherever the master grants, and gets a grant wherever it would launch", async () => {
    const outcomes = { launched: 0, waiting: 0, invalid: 0 };
    const disagreements: string[] = [];
    const cases = [...definitions, ...varied];
    for (const definition of cases) {
      const cluster = generateCluster(random);
      const offered = await run(subject, definition, cluster, "offers");
      const granted = await run(subject, definition, cluster, "grants");
      const problem = disagreementOf(offered, granted, subject.statesDemand?.(definition));
      const refusals = [...offered.refusals, ...granted.refusals];
      outcomes[refusals.length > 0 ? "invalid" : granted.launched.length > 0 ? "launched" : "waiting"]++;
      if (problem !== undefined) disagreements.push(`${problem}: ${JSON.stringify({ definition, cluster })}`);
    }
    expect(disagreements.toSorted((a, b) => a.length - b.length).slice(0, 3)).toEqual([]);
    expect(outcomes.launched / cases.length).toBeGreaterThan(0.25);
    expect(outcomes.waiting / cases.length).toBeGreaterThan(0.1);
    expect(outcomes.invalid / cases.length).toBeLessThan(0.1);
  });
});
