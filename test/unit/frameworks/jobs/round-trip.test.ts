// Metronome's and Chronos' APIs accept their own responses with the same meaning, and never silently ignore input.
import { expect, it } from "vitest";
import { renderDefinition } from "../../../../src/frameworks/jobs/api/render.ts";
import { NO_PROGRESS } from "../../../../src/frameworks/jobs/core/step.ts";
import { parseChronosJob, renderChronosJob } from "../../../../src/frameworks/jobs/definitions/chronos.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import type { JobDefinition } from "../../../../src/frameworks/jobs/definitions/types.ts";
import type { Result } from "../../../../src/kernel/result.ts";
import { fc } from "../../../support/seeded.ts";

const oneOf = fc.constantFrom;
const optionalFields = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record(fields, { requiredKeys: [] });
const merged = (...parts: fc.Arbitrary<object>[]) =>
  fc.tuple(...parts).map((all) => Object.fromEntries(all.flatMap(Object.entries)));

function unwrap<Value>(result: Result<Value, unknown>): Value {
  if (!result.ok) throw new Error(JSON.stringify(result.error));
  return result.value;
}

function asChronos(definition: JobDefinition): object {
  return JSON.parse(JSON.stringify(renderChronosJob({ definition, progress: NO_PROGRESS })));
}

const chronosJobs = merged(
  fc.record({ name: oneOf("a", "SAMPLE_JOB.1"), command: oneOf("echo 'a b'", "/bin/true") }),
  fc.oneof(
    fc.record({
      schedule: oneOf("R/2027-01-01T10:00:00Z/P1D", "R3/2027-01-01T10:00:00+02:00/PT1H", "R/2027-01-01/P1M"),
      scheduleTimeZone: oneOf("", "Europe/Berlin", "GMT+2"),
      disabled: oneOf<unknown>(true, "false"),
      concurrent: fc.boolean(),
    }),
    fc.record({ parents: oneOf(["P_1"], ["p", "q"]), disabled: fc.boolean() }),
  ),
  optionalFields({
    shell: oneOf<unknown>("true", false),
    arguments: oneOf<unknown>([], ["-v", 1]),
    epsilon: oneOf("PT60S", "PT2H"),
    retries: oneOf<unknown>(0, "5"),
    mem: oneOf<unknown>(16, "512", 0),
    highPriority: fc.boolean(),
    owner: oneOf("", "ops@example.com"),
    environmentVariables: oneOf([{ name: "N", value: 1 }]),
    uris: oneOf(["file:///a.tgz"]),
    fetch: oneOf([{ uri: "file:///b", executable: "true", output_file: "c" }]),
    constraints: oneOf([["rack", "EQUALS", "1"]], [["rack", "like", "a.*"]]),
    container: oneOf<unknown>(
      {
        type: "docker",
        image: "i",
        network: "BRIDGE",
        volumes: [{ containerPath: "/a", hostPath: "/b", mode: "ro" }],
      },
      { type: "MESOS", image: "i", networkInfos: [{ name: "n", labels: [{ key: "k", value: "v" }] }] },
    ),
  }),
).map((json) => unwrap(parseChronosJob(json)));

const metronomeJobs = merged(
  fc.record({
    id: oneOf("a", "prod.b"),
    run: merged(
      oneOf<object>({ cmd: "true" }, { args: ["a", "b"] }, { docker: { image: "i", privileged: true } }),
      oneOf<object>(
        {},
        {
          env: { A: "1", S: { secret: "s" } },
          secrets: { s: { source: "/s" } },
          volumes: [{ containerPath: "f", secret: "s" }],
        },
      ),
      optionalFields({
        gpus: oneOf(0, 1),
        instances: oneOf(1, 3),
        priority: oneOf(-1, 5),
        role: oneOf("batch"),
        restart: oneOf<object>(
          { policy: "on_failure" },
          { policy: "NEVER" },
          { policy: "ON_FAILURE", backoffSeconds: 9 },
        ),
        artifacts: oneOf([{ uri: "file:///a" }]),
      }),
    ),
  }),
  optionalFields({ labels: oneOf({ team: "a" }), description: fc.string() }),
  oneOf<object>(
    {},
    { dependencies: [{ id: "p" }] },
    { schedules: [{ id: "s", cron: "0 0/6 1-7 * MON", concurrencyPolicy: "REPLACE" }] },
    {
      schedules: [
        { id: "s", cron: "0 4 1 * 1", dayMatch: "EITHER" },
        { id: "t", interval: "R/2027-01-01T10:00/P1D" },
      ],
    },
  ),
).map((json) => unwrap(parseJob(json)));

it("a job that either API returns is accepted back unchanged, whichever API defined it", async () => {
  await fc.assert(
    fc.property(fc.oneof(chronosJobs, metronomeJobs), (job) => {
      expect(unwrap(parseJob(JSON.parse(JSON.stringify(renderDefinition(job)))))).toEqual(job);
      expect(unwrap(parseChronosJob(asChronos(job), () => job))).toEqual(job);
    }),
    { numRuns: 400 },
  );
});

it("a Chronos job is the same when it is posted to another cluster", async () => {
  await fc.assert(
    fc.property(chronosJobs, (job) => {
      const copy = unwrap(parseChronosJob(asChronos(job)));
      expect(copy.run).toEqual(job.run);
      expect(asChronos(copy)).toEqual(asChronos(job));
    }),
  );
});

it("an update through Chronos' API preserves settings that its format cannot express", () => {
  const job = unwrap(
    parseJob({ id: "a", run: { cmd: "x", gpus: 1 }, schedules: [{ id: "s", cron: "0 4 * * *" }] }),
  );
  expect(unwrap(parseChronosJob({ ...asChronos(job), disabled: true, retries: 3 }, () => job))).toMatchObject(
    {
      run: { gpus: 1, restart: { policy: "ON_FAILURE", retries: 3 } },
      schedules: [{ cron: "0 4 * * *", enabled: false }],
    },
  );
});

it.each([
  [{ executor: "/bin/e" }, "executor is not supported"],
  [{ softError: true }, "softError is not supported"],
  [{ cpus: "NaN" }, "cpus must be a number"],
  [{ retries: null }, "retries is null"],
  [{ shell: "maybe" }, "shell must be a boolean"],
  [{ schedul: "R//P1D" }, "schedul is not a known field"],
  [{ constraints: [["rack", "GROUP_BY", "2"]] }, "constraints(0) must be"],
  [{ schedule: "R//P1D", parents: ["p"] }, "cannot have both schedule and parents"],
])("Chronos' API rejects %j and names the field", (fields, reason) => {
  expect(() => unwrap(parseChronosJob({ name: "a", command: "x", ...fields }))).toThrow(reason);
});

it.each([
  [{ cpus: Number.POSITIVE_INFINITY }, "/run/cpus"],
  [{ mem: null }, "/run/mem"],
  [{ ucr: { image: { id: "i", kind: "appc" } } }, "/run/ucr/image/kind"],
  [{ ucr: { image: { id: "i" }, privileged: true } }, "/run/ucr/privileged"],
])("Metronome's API rejects %j and names the field", (run, path) => {
  expect(() => unwrap(parseJob({ id: "a", run: { cmd: "x", ...run } }))).toThrow(path);
});
