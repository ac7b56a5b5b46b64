// Reads the services and jobs of an application from files, for the CLI and for simulations.
import { mountsOfJob } from "../../frameworks/jobs/definitions/volumes.ts";
import { absolutePath, dnsLabel, ROOT } from "../../frameworks/shared/definitions/paths.ts";
import { jobName } from "../../kernel/built-in/task-ids.ts";
import { partition } from "../../kernel/lists.ts";
import { copyItems, rootOf } from "./copy.ts";
import { isJob, volumeNamesIn } from "./defined-ids.ts";
import { type DefinitionItem, type DefinitionSource, readDefinitions } from "./definition-files.ts";
import { type DesiredJob, toDesiredJob } from "./job-plan.ts";
import { type NamespaceFlags, qualifyGroup } from "./namespace-scope.ts";
import { qualifyDefinition, qualifyJobDefinition } from "./relative-names.ts";
import type { VariableValues } from "./variables.ts";

export interface Application {
  /** Absent if the files have no single group. The server then chooses it. */
  readonly id?: string;
  /** For a copy: the group of the original. */
  readonly copyOf?: string;
  /** The apps, pods and groups. */
  readonly items: readonly DefinitionItem[];
  readonly jobs: readonly DesiredJob[];
}

export interface ReadOptions extends NamespaceFlags {
  readonly set?: VariableValues;
  /** The group of a copy. */
  readonly name?: string;
}

/** @throws Error with the file and the cause */
export async function readApplication(
  sources: readonly DefinitionSource[],
  options: ReadOptions = {},
): Promise<Application> {
  const qualified = (await readDefinitions(sources, options.set)).map((item) =>
    isJob(item)
      ? { ...item, body: qualifyJobDefinition(item.body, options) }
      : qualifyDefinition(item, options),
  );
  const original = toApplication(qualified);
  requireGroupVolumes(original);
  if (options.name === undefined) return original;
  const id = groupOfCopy(options.name, options);
  return { ...toApplication(copyItems(qualified, id)), id, copyOf: rootOf(qualified) };
}

function toApplication(all: readonly DefinitionItem[]): Application {
  const [jobs, items] = partition(all, isJob);
  const [first, second] = items;
  const id =
    first?.kind === "group" && second === undefined ? absolutePath(String(first.body.id ?? "")) : ROOT;
  return {
    ...(id !== ROOT && { id }),
    items,
    jobs: jobs.map(({ body, place }) => toDesiredJob(body, place)),
  };
}

/** A dot would be a separator in the ids of the copy's jobs. */
function groupOfCopy(name: string, scope: NamespaceFlags): string {
  const id = qualifyGroup(name, scope);
  const segments = id.slice(1).split("/");
  if (name.trim() !== "" && segments.every((segment) => dnsLabel.test(segment))) return id;
  throw new Error(
    `the name "${name}" must consist of lowercase letters, digits and inner hyphens, such as pr-7`,
  );
}

/** A volume belongs to a top-level group, so a job outside it would get an empty volume of the same name. */
function requireGroupVolumes({ items, jobs }: Application): void {
  const ofServices = items.flatMap(volumeNamesIn);
  for (const { id, run } of jobs.map(({ definition }) => definition)) {
    const own = mountsOfJob(id, run).filter(
      ({ name, driverOptions }) => !name.includes("/") && !driverOptions,
    );
    for (const { name } of own.filter((each) => !ofServices.includes(each.name))) {
      const meant = ofServices.find((each) => each.endsWith(`/${name}`));
      if (meant === undefined) continue;
      throw new Error(
        `the job ${jobName(id)} is outside the group of the volume ${meant}, and would get an empty volume ${name}; ` +
          `give it the id ${meant.split("/", 1)}.${id}, or apply it from a file of its own`,
      );
    }
  }
}
