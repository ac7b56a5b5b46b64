// Refuses unknown options. Test runners do not check types, and a test with a misspelled option would test something else.
import { isObject } from "../kernel/is-object.ts";
import { closestMatch } from "../kernel/suggest.ts";
import type { ApplyOptions, JobParameters, NamespaceSpec } from "./built-ins/types.ts";
import type {
  AgentSpec,
  FaultSpec,
  RoleSpec,
  RunOptions,
  SimulationOptions,
  TaskBehavior,
  TaskUsage,
  UntilOptions,
} from "./types.ts";

/** The compiler checks that the list is complete. */
function namesOf<Options>(options: Record<keyof Options, true>): readonly string[] {
  return Object.keys(options);
}

const KNOWN = {
  "simulate()": namesOf<SimulationOptions>({
    from: true,
    at: true,
    masters: true,
    agents: true,
    preemption: true,
    fairShareProtectionMs: true,
    roles: true,
    namespaces: true,
    pools: true,
    networks: true,
    secrets: true,
    ceph: true,
    seed: true,
    seeds: true,
    searchFor: true,
    aimFaults: true,
    tasks: true,
    shrinkFor: true,
    logDir: true,
    quiet: true,
    signal: true,
  }),
  "an agent": namesOf<AgentSpec>({
    count: true,
    cpus: true,
    mem: true,
    disk: true,
    gpus: true,
    ports: true,
    attributes: true,
    region: true,
    zone: true,
    slowness: true,
    oversubscription: true,
  }),
  "a role": namesOf<RoleSpec>({ guarantees: true, limits: true, weight: true }),
  "a namespace": namesOf<NamespaceSpec>({ guarantees: true, limits: true, policy: true }),
  "a task's behavior": namesOf<TaskBehavior>({
    runsFor: true,
    exitCode: true,
    outOfMemory: true,
    stopsAfter: true,
    readyAfter: true,
    healthy: true,
    unhealthyAfter: true,
    usage: true,
  }),
  "a task's usage": namesOf<TaskUsage>({ cpus: true, mem: true }),
  "a fault": namesOf<FaultSpec>({
    fault: true,
    at: true,
    for: true,
    on: true,
    before: true,
    after: true,
    nth: true,
  }),
  "cluster.run()": namesOf<RunOptions>({ faults: true }),
  "cluster.until()": namesOf<UntilOptions>({ faults: true, within: true }),
  "cluster.apply()": namesOf<ApplyOptions>({
    namespace: true,
    set: true,
    name: true,
    expireAfter: true,
    stack: true,
    force: true,
    prune: true,
    dropVolumes: true,
    wait: true,
    within: true,
  }),
  "cluster.startJob()": namesOf<JobParameters>({ args: true, env: true }),
  "cluster.removeApplication()": ["volumes"],
  "cluster.start()": ["name"],
};

/** @throws Error that names the unknown option, and the known one that is closest to it */
export function checkOptions(subject: keyof typeof KNOWN, options: unknown): void {
  if (!isObject(options) || options instanceof Promise)
    throw new Error(`expected an object with the options of ${subject}, but got ${String(options)}`);
  checkNames(options, KNOWN[subject], (name) => `${subject} has no option "${name}"`);
}

/** @param describe returns the first part of the error message */
export function checkNames(
  fields: object,
  known: readonly string[],
  describe: (name: string) => string,
): void {
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`${describe(unknown)}${suggest(unknown, known)}`);
}

const NAMES_LISTED_MAX = 20;

/** Returns the last part of an error message about an unknown name. */
export function suggest(name: string, known: readonly string[]): string {
  const nearest = closestMatch(name, known);
  if (nearest !== null) return `; did you mean "${nearest}"?`;
  return known.length === 0 || known.length > NAMES_LISTED_MAX
    ? ""
    : `; expected one of: ${known.join(", ")}`;
}

/** @throws Error if an option is unknown, or a count is invalid */
export function checkSimulationOptions(options: SimulationOptions): void {
  checkOptions("simulate()", options);
  const { agents = 0, roles = {}, namespaces = {}, masters = 1, seeds = 1 } = options;
  if (typeof agents !== "number" && !Array.isArray(agents))
    throw new Error('"agents" must be a number, or a list such as [{ zone: "a", count: 2 }]');
  if (Array.isArray(namespaces)) throw new Error('"namespaces" must be an object such as { shop: {} }');
  if (!Array.isArray(options.networks ?? [])) throw new Error('"networks" must be a list of names');
  for (const spec of typeof agents === "number" ? [] : agents) checkOptions("an agent", spec);
  for (const spec of Object.values(roles)) checkOptions("a role", spec);
  for (const spec of Object.values(namespaces)) checkOptions("a namespace", spec);
  for (const [name, count] of Object.entries({ masters, seeds }))
    if (!Number.isInteger(count) || count < 1)
      throw new Error(`"${name}" must be a positive integer, got ${JSON.stringify(count)}`);
  checkFork(options);
  for (const name of ["seeds", "searchFor"] as const)
    if (options.seed !== undefined && options[name] !== undefined)
      throw new Error(
        `"seed" and "${name}" cannot be combined; to reproduce a failure, replace "${name}" with its "seed"`,
      );
}

function checkFork(options: SimulationOptions): void {
  const { from, at, agents } = options;
  // An unset variable must not turn a test of an incident into a test of an empty cluster.
  if ("from" in options && !(from instanceof URL) && (typeof from !== "string" || from === ""))
    throw new Error(`"from" must be a path or a file URL, got ${JSON.stringify(from)}`);
  if (from === undefined && at !== undefined) throw new Error('"at" requires "from", the log to fork');
  if (from !== undefined && agents !== undefined)
    throw new Error('"agents" and "from" cannot be combined: a fork has the recorded agents');
}
