// Swarm's Go templates in a service's host name, variables and mounts. The values of the service are filled in here. Those of
// a task are left in a normal form, which the services fill in at each launch.
import { NUMBER_PLACEHOLDER } from "../../../services/public.ts";
import { invalid } from "../../http/errors.ts";
import { isGlobal, isJob } from "./mode.ts";
import type { ContainerSpec, Mount, ServiceSpec } from "./types.ts";

export const SLOT = "{{.Task.Slot}}";
const ACTION = /\s*\{\{-\s.*?(?:\s-\}\}\s*|\}\})|\{\{.*?(?:\s-\}\}\s*|\}\})/gs;
/** Other text in braces stays as it is, as in earlier releases. It is usually a template for the application. */
const SWARM_FIELD = /(?<![\w)])\.(Service|Node|Task)\b/;
const TASK_FIELD = /\{\{\.(Task|Node)\.\w+\}\}/;

export interface Expansion {
  readonly spec: ServiceSpec;
  /** Some values differ from task to task. */
  readonly isPerTask: boolean;
  /** The service needs members. */
  readonly hasSlots: boolean;
}

/** @throws EngineError for a template that is not supported */
export function expandTemplates(spec: ServiceSpec, serviceId: string): Expansion {
  const results: string[] = [];
  const expand = (path: string, text: string): string =>
    text.replaceAll(ACTION, (action) => {
      if (!SWARM_FIELD.test(action)) return action;
      const value = evaluate(action.replaceAll(/^\s*\{\{-?\s*|\s*-?\}\}\s*$/g, ""), spec, serviceId);
      if (value === undefined)
        throw invalid(
          `${path} has the template ${action.trim()}, which is not supported: use one field, such as ${SLOT}`,
        );
      results.push(value);
      return value;
    });
  const { Hostname, Env, Mounts } = spec.TaskTemplate.ContainerSpec;
  const container: ContainerSpec = {
    ...spec.TaskTemplate.ContainerSpec,
    ...(Hostname !== undefined && { Hostname: expand("Hostname", Hostname) }),
    // As in Swarm, a variable's name is no template.
    ...(Env && {
      Env: Env.map((entry, at) => entry.replace(/(?<==).*/s, (value) => expand(`Env[${at}]`, value))),
    }),
    ...(Mounts && {
      Mounts: Mounts.map((mount, at) => expandMount(mount, (text) => expand(`Mounts[${at}]`, text))),
    }),
  };
  const hasSlots = results.some((each) => each.includes(SLOT));
  if (hasSlots && isJob(spec)) throw invalid("the tasks of a job have no fixed slots: use {{.Task.ID}}");
  return {
    spec: { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: container } },
    isPerTask: results.some((each) => TASK_FIELD.test(each)),
    hasSlots,
  };
}

/** A task of a global service has its node's id as its slot. */
function evaluate(expression: string, spec: ServiceSpec, serviceId: string): string | undefined {
  const [, quoted, plain] =
    /^(?:index\s+\.Service\.Labels\s+"([^"\\]*)"|\.Service\.Labels\.(\w+))$/.exec(expression) ?? [];
  const label = quoted ?? plain;
  if (label !== undefined) return new Map(Object.entries(spec.Labels ?? {})).get(label) ?? "";
  const slot = isGlobal(spec) ? "{{.Node.ID}}" : SLOT;
  return new Map([
    [".Service.ID", serviceId],
    [".Service.Name", spec.Name],
    [".Node.ID", "{{.Node.ID}}"],
    [".Node.Hostname", "{{.Node.Hostname}}"],
    [".Node.Platform.OS", "linux"],
    [".Task.ID", "{{.Task.ID}}"],
    [".Task.Name", `${spec.Name}.${slot}.{{.Task.ID}}`],
    [".Task.Slot", slot],
  ]).get(expression);
}

/** Placement needs a volume's name before there is a task or a node, so only its slot can vary. */
function expandMount(mount: Mount, expand: (text: string) => string): Mount {
  const { Type, Source, Target, VolumeOptions: options } = mount;
  const fixed = (text: string): string => {
    if (Type !== "volume" || !TASK_FIELD.test(text)) return text;
    throw invalid(
      `the volume at ${Target} cannot have the template in ${text}: only its name can differ between tasks, by ${SLOT}`,
    );
  };
  const all = (texts: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, fixed(expand(text))]));
  const name = (text: string) => (Type === "volume" ? text.replaceAll(SLOT, NUMBER_PLACEHOLDER) : text);
  const { Labels, DriverConfig: driver } = options ?? {};
  return {
    ...mount,
    ...(Source !== undefined && { Source: fixed(name(expand(Source))) }),
    ...(Target !== undefined && { Target: fixed(expand(Target)) }),
    ...(options && {
      VolumeOptions: {
        ...options,
        ...(Labels && { Labels: all(Labels) }),
        ...(driver?.Options && { DriverConfig: { ...driver, Options: all(driver.Options) } }),
      },
    }),
  };
}
