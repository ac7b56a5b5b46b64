// Converges a service with members. Each number has one instance, which is relaunched in place and keeps the number until its
// task is known to have ended. Members start together, and stop one at a time.
import { partition } from "../../../../kernel/lists.ts";
import { numbersUpTo } from "../../definitions/members.ts";
import type { Instance, Member, RunSpec } from "../../model.ts";
import { type Core, instancesOf, requestOffers } from "../core.ts";
import { instancesByGoal, isCurrent, isFailed } from "../instances/by-goal.ts";
import {
  isIdle,
  isReady,
  killInstance,
  newInstance,
  putInstance,
  retireInstance,
} from "../instances/instances.ts";
import { mustMove } from "../instances/leaving-agents.ts";
import { settledInstances, stableInstances } from "../instances/min-healthy-time.ts";
import { checksFor, heldInstances } from "../instances/replacement-checks.ts";
import { healthyMinOf, instanceCountOf, versionOf } from "../run-spec.ts";
import { byNumber } from "./member-spec.ts";
import { continueReplacement } from "./replacement.ts";

/** @param isUpdating whether members of other versions are replaced */
export function convergeMembers(core: Core, spec: RunSpec, isUpdating: boolean): void {
  const count = instanceCountOf(spec);
  const live = () => instancesByGoal(core, spec).live.toSorted(byNumber);
  retireDuplicates(core, live());
  // Without checks, each member must have run for a while itself.
  for (const each of live()) if (stableInstances(core, spec, [each]).length > 0) markExisting(core, each);
  for (const each of live()) continueReplacement(core, each);
  const surplus = () => live().filter((each) => numberOf(each) > count);
  for (const each of surplus().filter(isIdle)) retireInstance(core, each, { cause: "scale-down" });
  addMissing(core, spec);
  const highest = surplus().at(-1);
  if (instancesByGoal(core, spec).terminating.length > 0) return;
  if (highest === undefined) restartNext(core, spec, live(), isUpdating);
  else if (mayStop(core, spec, highest, live())) retireInstance(core, highest, { cause: "scale-down" });
}

/** Whether the others keep the minimum. A minimum that no stop could keep counts as all members but one. */
export function mayStop(core: Core, spec: RunSpec, member: Instance, all: readonly Instance[]): boolean {
  if (!isReady(core, member)) return true;
  const others = all.filter((each) => each.id !== member.id);
  // A member that a scale-down removes is checked against the minimum of the smaller service.
  const size = numberOf(member) > instanceCountOf(spec) ? others.length : all.length;
  return (
    others.filter((each) => isReady(core, each)).length >= Math.min(healthyMinOf(spec, size), others.length)
  );
}

function numberOf({ member }: Instance): number {
  return member?.number ?? 0;
}

/** A restore of the masters can adopt a second instance for a number. The one that runs stays. */
function retireDuplicates(core: Core, live: readonly Instance[]): void {
  const rank = (each: Instance) => Number(each.condition === "Running") + Number(!isIdle(each));
  for (const [number, same] of Map.groupBy(live, numberOf))
    for (const each of same.toSorted((a, b) => rank(b) - rank(a)).slice(number === 0 ? 0 : 1))
      retireInstance(core, each, { cause: "superseded" });
}

function markExisting(core: Core, instance: Instance): void {
  const { member, incarnation } = instance;
  if (member === undefined || member.state === "replacing" || member.readyIncarnation === incarnation) return;
  putInstance(core, { ...instance, member: { ...member, state: "existing", readyIncarnation: incarnation } });
}

function addMissing(core: Core, spec: RunSpec): void {
  const { live, terminating, ended } = instancesByGoal(core, spec);
  // Add no member while an instance has no number (0). It belongs to a deleted service of this name, and may
  // still write to a volume.
  const taken = new Set([...live, ...terminating, ...ended].map(numberOf));
  if (taken.has(0)) return;
  const isFounded = instancesOf(core, spec.definition.id).some(
    ({ member, goal }) => goal === "Running" && member?.state !== "new",
  );
  for (const number of numbersUpTo(instanceCountOf(spec)).filter((each) => !taken.has(each))) {
    const member: Member = { number, state: isFounded ? "added" : "new" };
    putInstance(core, { ...newInstance(core, spec), member });
    requestOffers(core, spec);
  }
}

/** Restarts the members that have an old version, or that have no volume and must leave their agent. */
function restartNext(core: Core, spec: RunSpec, live: readonly Instance[], isUpdating: boolean): void {
  const isOld = (each: Instance) => isUpdating && !isCurrent(core, spec, each);
  const [due, done] = partition(live, (each) => isOld(each) || mustMove(core, spec, each));
  if (due.length === 0 || instancesByGoal(core, spec).ended.some(isFailed)) return;
  if (done.some((each) => settledInstances(core, spec, [each]).length === 0)) return;
  const reachable = due.filter(({ condition }) => condition !== "Unreachable").toReversed();
  const [ready, unready] = partition(reachable, (each) => isReady(core, each));
  // Without a quorum, the first member would never pass its check. The update may be the fix, so the others start with it.
  const lacksQuorum = done.length === 0 && ready.length < healthyMinOf(spec, live.length);
  const next = lacksQuorum && unready.length > 0 ? unready : [...unready, ...ready].slice(0, 1);
  const [first] = next;
  if (first === undefined || !mayStop(core, spec, first, live)) return;
  if (!isOld(first) && first.condition === "Killing") return;
  if (heldInstances(core, checksFor(core, spec, [first], 0)).size > 0) return;
  for (const member of next) {
    if (isOld(member)) killInstance(core, member, "Running", { cause: "update" }, versionOf(spec));
    else killInstance(core, member, "Running", { cause: member.isMoving ? "rebalance" : "drain" });
  }
}
