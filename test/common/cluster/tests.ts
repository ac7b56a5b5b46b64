// Declares tests that share a cluster. They run in process, unless TEPUI_TEST_BACKEND is `real`, which runs the marked tests on
// real processes, or `all-real`, which runs all of them there.
import { afterAll, beforeAll, test } from "vitest";
import { assert, assertDefined } from "../../../src/kernel/assert.ts";
import { Cluster, type ClusterOptions } from "./cluster.ts";

const { TEPUI_TEST_BACKEND: SELECTED = "in-process" } = process.env;
assert(
  ["in-process", "real", "all-real"].includes(SELECTED),
  "TEPUI_TEST_BACKEND is in-process, real or all-real",
);

export const IS_IN_PROCESS = SELECTED === "in-process";

type Declare = (name: string, scenario: (cluster: Cluster) => Promise<void>) => void;

interface ClusterTest extends Declare {
  /** Also runs on real processes, so it must not depend on unmarked tests. */
  readonly real: Declare;
  /** Like `real`, but the test calls `cluster.run` itself, so that it can run a simulation between two steps. */
  readonly inSteps: Declare;
  /** Needs something that the simulation lacks, such as a browser or a task's files. */
  readonly realOnly: Declare;
  /** Needs an image, which the real backend cannot run. */
  readonly inProcessOnly: Declare;
}

/** @param setUp runs once, before the first test */
export function clusterTests(
  options: ClusterOptions,
  setUp?: (cluster: Cluster) => Promise<void>,
): ClusterTest {
  let started: Cluster | undefined;
  const run = (scenario: (cluster: Cluster) => Promise<void>): Promise<void> => {
    const cluster = assertDefined(started, "the cluster has started");
    return cluster.run(() => scenario(cluster));
  };
  beforeAll(async () => {
    started = await Cluster.start(IS_IN_PROCESS ? "in-process" : "real", options);
    if (setUp !== undefined) await run(setUp);
  }, 120_000);
  afterAll(() => started?.destroy());
  const declareIf =
    (isSelected: boolean): Declare =>
    (name, scenario) =>
      test.runIf(isSelected)(name, () => run(scenario));
  const inSteps: Declare = (name, scenario) =>
    test(name, () => scenario(assertDefined(started, "the cluster has started")));
  return Object.assign(declareIf(SELECTED !== "real"), {
    real: declareIf(true),
    inSteps,
    inProcessOnly: declareIf(IS_IN_PROCESS),
    realOnly: declareIf(!IS_IN_PROCESS),
  });
}
