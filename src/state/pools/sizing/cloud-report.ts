// Records what `pool run` reports about the cloud. The cloud's program may be wrong, so a report never deletes a machine
// that has had an agent, and adopts only names that the leader has issued. A list may omit any machine: that only confirms
// a deletion that the leader has decided, or frees a place for a replacement.

import type { CloudList, CloudReport } from "../../../kernel/agents/pools.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { isConnected } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import type { Pool } from "../types.ts";
import { MACHINE_CHANGES_MAX, MACHINE_UNCONFIRMED_MS, POOL_PROBLEM_MS } from "./limits.ts";
import { agentsByMachine, backOff, changed, originOf, sizingOf } from "./machines.ts";
import { livesOf } from "./states.ts";
import { MACHINE_STATES_SINCE, type SizingEvent } from "./types.ts";

export function reportEvents(
  state: ClusterState,
  pool: Pool,
  report: CloudReport,
  now: Millis,
): readonly SizingEvent[] {
  const { list } = report;
  const { programError } = sizingOf(pool);
  const omitted = list && findOmitted(state, pool, list, now);
  const error = report.error ?? (omitted ? `its list omits the running machine ${omitted}` : null);
  // Without a list, a report cannot show that a wrong list has become right.
  const isChanged =
    error === null ? programError !== undefined && list !== undefined : programError === undefined;
  return [
    ...creationEvents(state, pool, report, now),
    ...(list ? foundEvents(state, pool, list) : []),
    ...(list ? listingEvents(state, pool, list, now) : []),
    ...(list && omitted === undefined ? removalEvents(pool, list, now) : []),
    ...(isChanged ? [{ kind: "PoolProgramChanged", pool: pool.settings.name, error } as const] : []),
  ];
}

function creationEvents(
  state: ClusterState,
  pool: Pool,
  { created, failed }: CloudReport,
  now: Millis,
): readonly SizingEvent[] {
  const creating = sizingOf(pool).machines.filter(({ phase }) => phase === "creating");
  const agents = failed.length === 0 ? undefined : agentsByMachine(state, pool);
  // The program can fail after the cloud has created the machine, and its agent may have work by now.
  const failures = failed.filter(
    ({ name }) =>
      creating.some((each) => each.name === name) &&
      !agents?.has(name) &&
      originOf(state, pool, name) !== "lost",
  );
  const events = creating.flatMap((machine) => {
    if (failures.some(({ name }) => name === machine.name))
      return changed(pool, machine, "create-failed", { phase: "deleting" });
    return created.includes(machine.name)
      ? changed(pool, machine, "created", { phase: "booting", isUnconfirmed: false })
      : [];
  });
  const [first] = failures;
  return first
    ? [...events, ...backOff(pool, `the cloud did not create ${first.name}: ${first.message}`, now)]
    : events;
}

/** A lost machine gets the time of a boot to register. One that has appeared after its deletion is deleted again. */
function foundEvents(state: ClusterState, pool: Pool, { names }: CloudList): readonly SizingEvent[] {
  const known = new Set(sizingOf(pool).machines.map(({ name }) => name));
  const unknown = [...new Set(names)].filter(
    (name) => !known.has(name) && originOf(state, pool, name) !== "foreign",
  );
  return unknown.slice(0, MACHINE_CHANGES_MAX).map((name) => {
    const phase = originOf(state, pool, name) === "lost" ? "booting" : "deleting";
    return changed(pool, { name, phase }, "found");
  });
}

function removalEvents(pool: Pool, { names, deleted }: CloudList, now: Millis): readonly SizingEvent[] {
  const listed = new Set(names);
  const gone = sizingOf(pool).machines.filter(({ name, phase, since, isUnconfirmed }) => {
    if (listed.has(name) || (isUnconfirmed === true && now < since + MACHINE_UNCONFIRMED_MS)) return false;
    return phase === "deleting" && deleted.includes(name);
  });
  return gone
    .slice(0, MACHINE_CHANGES_MAX)
    .map(({ name }) => ({ kind: "PoolMachineRemoved", pool: pool.settings.name, name }));
}

/** Notes which of the machines that have lost their agents the cloud no longer lists. */
function listingEvents(
  state: ClusterState,
  pool: Pool,
  { names }: CloudList,
  now: Millis,
): readonly SizingEvent[] {
  const listed = new Set(names);
  const events = livesOf(state, pool).flatMap(({ machine: { unlistedAt, ...machine }, current }) => {
    const isLost = ["disconnected", "unreachable", "kept"].includes(current);
    if (unlistedAt === undefined)
      return isLost && !listed.has(machine.name)
        ? changed(pool, machine, "unlisted", { unlistedAt: now })
        : [];
    const isBack = listed.has(machine.name) || !(isLost || current === "deleting");
    return isBack ? changed(pool, machine, "listed") : [];
  });
  return state.format >= MACHINE_STATES_SINCE ? events.slice(0, MACHINE_CHANGES_MAX) : [];
}

/** A list without a machine whose agent is connected proves the absence of no other. A young machine may be newer than the list. */
function findOmitted(
  { agents }: ClusterState,
  pool: Pool,
  { names }: CloudList,
  now: Millis,
): string | undefined {
  const listed = new Set(names);
  return sizingOf(pool).machines.find(
    ({ name, agentId, orderedAt }) =>
      !listed.has(name) &&
      agentId !== undefined &&
      isConnected(agents.get(agentId)) &&
      now >= orderedAt + POOL_PROBLEM_MS,
  )?.name;
}
