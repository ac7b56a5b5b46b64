// Explains the tasks of the built-in frameworks with the cluster's state.

import { driverProblem } from "../../contract/named-volumes.ts";
import { needsOf, withVolumes } from "../../frameworks/sdk/placement/needs.ts";
import { asId } from "../../kernel/ids.ts";
import { isMaintenanceNear } from "../../placement/feasible.ts";
import type { Needs } from "../../placement/needs.ts";
import { type WaitReason, type WaitReasons, withDetail } from "../../placement/reason.ts";
import type { Refusal } from "../../placement/refusal.ts";
import { avoidsGpus } from "../../placement/room.ts";
import { agentRefOf } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { scarceRoomOn } from "../../state/named-volumes/agent-share.ts";
import { driverFields, volumeStatus } from "../../state/named-volumes/model.ts";
import { rbdRefusal } from "../../state/named-volumes/rbd/model.ts";
import { topLevelRole } from "../../state/namespaces/held.ts";
import { maintenanceOf } from "../../state/placement/sites.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import { isTransient } from "../causes/model.ts";
import { shareProblemOf } from "../cluster/conditions.ts";
import { absenceOf, agentReasons, areAllClosed, statedWork, type Work } from "../queue/agent-reasons.ts";
import { verdictOn, withVerdict } from "../queue/demand-report.ts";
import { Explainer } from "../queue/explainer.ts";
import { Holders } from "../queue/holders.ts";
import { DEMANDS_EXPLAINED_MAX, visibleDemands } from "../queue/report.ts";
import type { Environment, WaitingTask } from "../workloads/environment.ts";
import { volumeReason } from "../workloads/named-volumes.ts";
import { findMountedVolume } from "./volume-causes.ts";

interface StateEnvironment extends Environment {
  /** Explains a task by its stated demand alone. Empty if there is none. */
  readonly stated: (name: string, role: string) => readonly WaitReason[];
}

/** Serves one response. */
export function createDiagnosisEnvironment(state: ClusterState, frameworkName: string): StateEnvironment {
  const whole = unfilteredState(state);
  // A user may view a service without viewing its scheduler.
  const schedulers = [...whole.frameworks.values()].filter(
    ({ spec }) => spec.name === frameworkName && !spec.isNamesake,
  );
  const isDisconnected =
    schedulers.length > 0 && schedulers.every(({ connection }) => connection.kind !== "connected");
  const demands = Map.groupBy(
    schedulers.flatMap(({ id }) => visibleDemands(state, id).map((demand) => ({ frameworkId: id, demand }))),
    ({ demand }) => demand.name,
  );
  const explainer = new Explainer(state);
  const holders = new Holders(state);
  let verdicts = 0;
  const explain = (work: Work): WaitReasons =>
    withVerdict(holders.addTo(explainer.explain(work).reasons, work), work.needs.role, () =>
      work.stated && verdicts++ < DEMANDS_EXPLAINED_MAX
        ? verdictOn(state, state.time, work.stated.frameworkId, work.stated.demand)
        : undefined,
    );
  return {
    absence: (agent) => absenceOf(state, agent),
    launchDelays(agentId = "") {
      const problem = shareProblemOf(whole, agentId);
      return problem === undefined ? [] : [{ kind: "share-unresponsive", message: `agent ${problem}` }];
    },
    hasMaintenance(agentId) {
      const agent = whole.maintenance.machines.size === 0 ? undefined : whole.agents.get(asId(agentId));
      return agent !== undefined && isMaintenanceNear(maintenanceOf(whole, agent), whole.wall);
    },
    placement(task) {
      if (isDisconnected) return [{ kind: "scheduler-disconnected" }];
      const { work, volumes, problem } = workOf(state, task);
      if (work === undefined) return [volumeReason(volumes, problem)];
      const { name = "", id, reservationOwner } = task.demand;
      const stated = demands
        .get(name)
        ?.find(
          ({ demand }) =>
            (id === undefined || (demand.id ?? id) === id) && demand.reservationOwner === reservationOwner,
        );
      const reasons = explain({ ...work, stated });
      return volumes.length === 0 || isTransient(reasons[0])
        ? reasons
        : withDetail(reasons, volumeReason(volumes));
    },
    stated(name, role) {
      const stated = demands.get(name)?.find(({ demand }) => demand.role === role);
      return stated === undefined ? [] : explain(statedWork(whole, stated.frameworkId, stated.demand));
    },
  };
}

/** Returns why the task can never start. */
export function permanentReasonOf(
  state: ClusterState,
  task: WaitingTask,
  explainer = new Explainer(state),
): WaitReason | undefined {
  const { work, volumes, problem } = workOf(state, task);
  const reason = work === undefined ? volumeReason(volumes, problem) : explainer.permanentReason(work);
  return reason?.isPermanent ? reason : undefined;
}

/** Returns why the task cannot start for now, if every suitable agent is out of service. */
export function closedReasonOf(state: ClusterState, task: WaitingTask): WaitReason | undefined {
  const { work } = workOf(state, task);
  const reasons = work === undefined ? [] : agentReasons(unfilteredState(state), work);
  return areAllClosed(reasons) ? reasons[0] : undefined;
}

/** Also returns the task's volumes that restrict it. `work` is undefined if no agent can mount them. */
export function workOf(state: ClusterState, task: WaitingTask) {
  const { demand } = task;
  const names = [...new Set(demand.namedVolumes?.map(({ name }) => name))];
  const whole = unfilteredState(state);
  const existing = names
    .flatMap((name) => findMountedVolume(state, name) ?? [])
    .map((volume) => ({
      ...volume,
      ...volumeStatus(state, volume),
      ...driverFields(state, volume),
      ...agentRefOf(state, volume.agentId, volume.hostname),
    }));
  const rbd = whole.ceph?.config ? { unsupportedAgents: [] } : undefined;
  const listing = { volumes: existing, unsupportedAgents: [], ...(rbd && { rbd }) };
  const one = withVolumes({ ...demand, count: 1 }, demand.role ?? "*", listing);
  const mounts = (demand.namedVolumes ?? []).map((request) => ({
    request,
    volume: existing.find(({ name }) => name === request.name),
  }));
  const [problem] = mounts.flatMap(({ request, volume }) => driverProblem(request, volume, rbd) ?? []);
  const added = new Set(
    mounts.flatMap(({ request, volume }) => (volume || request.driver ? [] : request.name)),
  );
  const needsCeph = mounts.some(({ request, volume }) => (volume ?? request).driver === "rbd");
  const needs = one && needsOf(one);
  const work: Work | undefined = needs && {
    needs,
    gang: needs.gang && { size: demand.count ?? 1, task: needsOf(demand), isOnOneAgent: names.length > 0 },
    check: checkOf(whole, task, needs, added.size, needsCeph),
  };
  const volumes = existing.filter(({ isFree, status }) => !isFree || status !== "available");
  return { work, volumes, problem };
}

/** Only a constraint on the region opens other regions to a service or a job. */
const OTHER_REGION: Refusal = {
  kind: "constraint",
  failures: [
    {
      constraint: {
        selector: { kind: "region" },
        predicate: { kind: "text-equals", value: "the masters' region" },
      },
      value: { kind: "not-text" },
    },
  ],
};

function checkOf(
  state: ClusterState,
  task: WaitingTask,
  needs: Needs,
  newVolumes: number,
  needsCeph: boolean,
): NonNullable<Work["check"]> {
  const { agents } = state.allocator;
  const namesRegion = needs.constraints?.flat().some(({ selector }) => selector.kind === "region");
  const skipsGpus = task.isOptional && avoidsGpus(needs) && agents.values().some(({ gpu }) => !gpu);
  const own = topLevelRole(needs.role);
  return (site) => {
    const { remote, gpu, total = [] } = agents.get(site.agentId) ?? {};
    if (remote && !namesRegion) return OTHER_REGION;
    if (gpu && skipsGpus) return { kind: "gpu-reserve" };
    // A machine that a pool could rent has no agent yet.
    const agent = state.agents.get(site.agentId);
    if (needsCeph && agent && rbdRefusal(state, agent) !== undefined)
      return { kind: "excluded", by: "no-ceph" };
    const scarce = newVolumes === 0 || agent === undefined ? [] : scarceRoomOn(state, agent, newVolumes);
    const isCrowded = scarce.some(({ namespace = own }) => namespace === own);
    return task.check?.(site, total) ?? (isCrowded ? { kind: "excluded", by: "volume-limit" } : null);
  };
}
