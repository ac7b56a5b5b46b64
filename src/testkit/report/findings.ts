// Determines what a simulation has assumed, and what is unfinished or has never happened.
import { inflateValue as inflate } from "../../api/store/inflate.ts";
import { jobRows } from "../../history/views/jobs.ts";
import { serviceRows } from "../../history/views/services.ts";
import { agentOf } from "../../state/lookups.ts";
import { isMoving } from "../../state/named-volumes/moves/model.ts";
import { WorkloadViews } from "../built-ins/views.ts";
import type { FaultSchedule } from "../faults/schedule.ts";
import type { ClusterWorld } from "../world.ts";
import type { SimulationFindings } from "./types.ts";

export function findingsOf(world: ClusterWorld, schedule: FaultSchedule): SimulationFindings {
  const { faults, unfinished, neverHappened } = schedule.findings();
  const jobs = [...jobRows(world.state(), inflate)];
  return {
    ...notesOf(world),
    faults,
    unfinished: [
      ...unfinished,
      ...unfinishedOperations(world),
      ...unfinishedServices(world),
      ...jobs
        .filter(({ active }) => active > 0)
        .map(({ name }) => `job ${name} has a run that has not ended`),
      ...new WorkloadViews(world).queue().map(({ name, reason }) => `${name} is waiting: ${reason}`),
    ],
    neverHappened: [
      ...neverHappened,
      ...jobs.filter(({ name }) => !world.startedJobs.has(name)).map(({ name }) => `job ${name} ran no task`),
    ],
  };
}

export function notesOf({
  notes,
  forkReport,
}: ClusterWorld): Pick<SimulationFindings, "warnings" | "assumptions"> {
  return { warnings: notes.warnings, assumptions: [...(forkReport?.().notes ?? []), ...notes.assumptions] };
}

function unfinishedOperations(world: ClusterWorld): readonly string[] {
  const state = world.state();
  return [
    ...(world.leader() === undefined ? ["the masters have no leader"] : []),
    ...[...state.draining.keys()].map((id) => `${agentOf(state, id).spec.hostname} is still draining`),
    ...[...state.namedVolumes.values()].filter(isMoving).map(({ name }) => `volume ${name} is still moving`),
  ];
}

function unfinishedServices(world: ClusterWorld): readonly string[] {
  const views = new WorkloadViews(world);
  return [...serviceRows(world.state(), inflate)].flatMap(({ id, state, cause }) => {
    const reason = cause === null ? "" : ` (${cause})`;
    if (views.deploymentOf(id) !== undefined) return `the deployment of ${id} has not completed${reason}`;
    return state === "running" || state === "stopped" ? [] : `service ${id} is ${state}${reason}`;
  });
}
