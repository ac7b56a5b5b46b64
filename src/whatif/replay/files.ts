// Applies the question's files through the real REST API. A file takes the place of all recorded definitions of its
// services or jobs, from the time of the first one.
import type { Application } from "../../host/definitions/application.ts";
import { applyParts } from "../../host/definitions/apply-parts.ts";
import { definedIds } from "../../host/definitions/defined-ids.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { silentLogger } from "../../kernel/ports.ts";
import { createLocalApi, localClient } from "../../testkit/built-ins/local-api.ts";
import { listNamespaces } from "../../testkit/quick/master-queries.ts";
import type { Input, Recording } from "../recording/recording.ts";
import { type AppliedFile, type Replay, ScenarioError } from "./context.ts";

/** The services and the jobs each replace their recorded definitions, which may be due at different times. */
export function appliedFiles(name: string, { items, jobs }: Application): readonly AppliedFile[] {
  const jobPaths = jobs.map(({ definition }) => pathOfJob(definition.id));
  return [
    appliedFile(name, "services", items.flatMap(definedIds), { items, jobs: [] }),
    appliedFile(name, "jobs", jobPaths, { items: [], jobs }),
  ].filter(({ paths }) => paths.length > 0);
}

type Kind = AppliedFile["kind"];

function appliedFile(
  name: string,
  kind: Kind,
  paths: readonly string[],
  application: Application,
): AppliedFile {
  const defines = (path: string) => paths.includes(path);
  return {
    kind,
    paths,
    defines,
    dueAt(recording) {
      if (!recording.builtIns.specs.has(kind))
        throw new ScenarioError(`${name}: the ${kind} framework does not run in this part of the log`);
      if (initialPaths(recording, kind).some(defines)) return recording.from;
      const first = recording.inputs.find((input) => pathsIn(input, kind).some(defines));
      return first?.at ?? firstUse(recording, kind);
    },
    async apply(replay, cores) {
      const api = createLocalApi({ ...cores, ...portsOf(replay) });
      await applyParts(
        localClient(() => api),
        application,
        { force: true, dropVolumes: true },
      ).catch((error: unknown) => {
        throw new ScenarioError(`${name}: ${errorMessage(error)}`);
      });
    },
  };
}

function portsOf({ cluster }: Replay) {
  const namespaces = { current: listNamespaces(cluster.state), refresh: async () => undefined };
  return { namespaces, clock: cluster.clock, logger: silentLogger };
}

function initialPaths({ builtIns, services }: Recording, kind: Kind): readonly string[] {
  if (kind === "services") return [...services.initial.keys()];
  return builtIns.jobs.flatMap((entry) => (entry.kind === "job" ? pathOfJob(entry.id) : []));
}

function pathsIn(input: Input, kind: Kind): readonly string[] {
  if (input.kind === "services" && kind === "services") return [...input.change.specs.keys()];
  return input.kind === "job" && kind === "jobs" ? [pathOfJob(input.request.jobId)] : [];
}

/** A log that begins with the cluster has no agents or namespaces at its start. */
function firstUse({ builtIns, inputs, from }: Recording, kind: Kind): number {
  if (builtIns[kind].length > 0) return from;
  return inputs.find((input) => input.kind === "job" || input.kind === "services")?.at ?? from;
}
