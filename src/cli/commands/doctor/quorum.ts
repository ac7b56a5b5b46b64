// Evaluates the Raft status of the masters.
import { type Finding, finding, orOk } from "../../../host/doctor/finding.ts";
import { LAG_WARNING_ENTRIES } from "../../../host/doctor/limits.ts";
import type { MasterStatus } from "../../client/master-status.ts";

const SEE_REACHABILITY = "Start the masters that are down, and fix the reachability findings.";

/** @param statuses of the members that responded */
export function checkQuorum(
  members: MasterStatus["members"],
  statuses: readonly MasterStatus[],
): readonly Finding[] {
  const voters = members.filter(({ kind }) => kind !== "learner");
  const silent = voters.filter(({ id }) => !statuses.some(({ self }) => self === id)).map(({ id }) => id);
  const count = `${voters.length - silent.length} of ${voters.length} voters respond`;
  const majority = `a quorum is ${Math.floor(voters.length / 2) + 1}`;
  const leader = statuses.find(({ ready }) => ready);
  const problems = statuses.flatMap((status) => checkMember(status, leader));
  if (leader === undefined) {
    const message = `no leader responds: ${count}, and ${majority}`;
    const fix = `${SEE_REACHABILITY} If a majority is lost for good, see tepui recover --help.`;
    return [finding("quorum", "failure", message, { fix }), ...problems];
  }
  if (silent.length === 0) return orOk(problems, "quorum", `${leader.self} is the leader, and ${count}`);
  const message = `no response from ${silent.join(", ")}: ${count}, and ${majority}`;
  return [finding("quorum", "warning", message, { fix: SEE_REACHABILITY }), ...problems];
}

function checkMember(status: MasterStatus, leader: MasterStatus | undefined): readonly Finding[] {
  const { self, impediment, archive } = status;
  const lag = (leader?.commitIndex ?? 0) - status.commitIndex;
  const findings: Finding[] = [];
  const warn = (problem: string, fix: string) =>
    findings.push(finding("quorum", "warning", `master ${self} ${problem}`, { fix }));
  if (impediment) warn(`cannot become the leader: ${impediment}`, "Read its log.");
  if (leader !== undefined && status.leader === null)
    warn("has no contact with the leader", "Check its Raft port and its Raft certificate, and read its log.");
  if (lag > LAG_WARNING_ENTRIES)
    warn(`is ${lag} log entries behind the leader`, "Check its disk and network.");
  if (archive?.kind === "failing") warn(`cannot archive its log: ${archive.why}`, "Check its disk.");
  return findings;
}
