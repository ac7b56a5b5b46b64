// Evaluates the items of the production checklist that an ordinary run of `tepui doctor` does not check.
import { insecureWarning } from "../../../host/auth/insecure-warning.ts";
import {
  type Check,
  type Finding,
  finding,
  listNames,
  orOk,
  warnOfNames,
} from "../../../host/doctor/finding.ts";
import { parseAddressOrThrow } from "../../../host/net/tcp-network.ts";
import { isLocalMachine } from "../../../host/setup/machines.ts";
import type { Result } from "../../../kernel/result.ts";
import type { MasterStatus } from "../../client/master-status.ts";
import { toAgentAccessConfig } from "../daemons/auth-settings.ts";
import { checkRepository, type RepositoryReport } from "./repository.ts";

/** What a master or an agent responded to `/flags`. */
export interface ProcessFlags {
  /** Such as "master m1". */
  readonly name: string;
  readonly kind: "master" | "agent";
  readonly flags: Result<Flags, string>;
}

type Flags = Readonly<Record<string, string | undefined>>;

export interface ProductionReport extends RepositoryReport {
  readonly members: MasterStatus["members"];
  readonly statuses: readonly Pick<MasterStatus, "self" | "openness" | "backup">[];
  readonly processes: readonly ProcessFlags[];
  /** The addresses of the services processes that respond. */
  readonly services: Result<readonly string[], string>;
}

export function checkProduction(report: ProductionReport): readonly Finding[] {
  return [
    ...checkMasters(report),
    ...checkServices(report),
    ...checkTls(report),
    ...checkAuthentication(report),
    ...checkRepository(report),
    ...checkRuntimes(report),
  ];
}

function namesWhere(processes: readonly ProcessFlags[], test: (flags: Flags) => boolean): readonly string[] {
  return processes.filter(({ flags }) => flags.ok && test(flags.value)).map(({ name }) => name);
}

const ofKind = (processes: readonly ProcessFlags[], wanted: ProcessFlags["kind"]) =>
  processes.filter(({ kind }) => kind === wanted);

function unread(check: Check, processes: readonly ProcessFlags[]): readonly Finding[] {
  const failed = processes.flatMap(({ name, flags }) => (flags.ok ? [] : { name, error: flags.error }));
  const message = `cannot read the flags of ${listNames(failed.map(({ name }) => name))}`;
  return failed.slice(0, 1).map(({ error }) => finding(check, "skipped", `${message}: ${error}`));
}

/** All loopback addresses are one machine. */
function machineOf(text: string): string {
  const address = parseAddressOrThrow(text);
  return isLocalMachine({ name: text, address }) ? "localhost" : address.host;
}

function checkMasters({ members }: ProductionReport): readonly Finding[] {
  const voters = members.filter(({ kind }) => kind === "voter");
  const machines = Map.groupBy(voters, ({ apiAddress }) => machineOf(apiAddress));
  const sharing = [...machines.values()].filter((group) => group.length > 1).flat();
  const ids = sharing.map(({ id }) => id);
  const findings = [
    ...warnOfNames("masters", "masters that share a machine", ids, "Run one master per machine."),
  ];
  if (voters.length < 3 || voters.length % 2 === 0)
    findings.push(
      finding("masters", "warning", `the number of voters is ${voters.length}`, {
        fix: "Run three or five masters, so that one or two can fail. See tepui members add --help.",
      }),
    );
  return orOk(findings, "masters", `${voters.length} voters run on different machines`);
}

function checkServices({ services }: ProductionReport): readonly Finding[] {
  if (!services.ok) return [finding("services", "skipped", `cannot find the services: ${services.error}`)];
  const machines = [...new Set(services.value.map(machineOf))];
  if (machines.length > 1) return [finding("services", "ok", `the services run on ${listNames(machines)}`)];
  const fix =
    "Start tepui services on each master's machine. Name standbys that run elsewhere with --services.";
  return [finding("services", "warning", "no standby of the services responds on another machine", { fix })];
}

function checkTls({ processes }: ProductionReport): readonly Finding[] {
  const plain = namesWhere(
    processes,
    (flags) => !(flags.tls_cert ?? flags.join) || flags.tls_optional === "true",
  );
  const plainRaft = namesWhere(ofKind(processes, "master"), (flags) => !flags.raft_cert);
  const findings = [
    ...warnOfNames(
      "tls",
      "plain HTTP is accepted by",
      plain,
      "Set tls-cert, tls-key and tls-ca, without tls-optional.",
    ),
    ...warnOfNames("tls", "Raft runs without TLS on", plainRaft, "Set raft-cert, raft-key and raft-ca."),
    ...unread("tls", processes),
  ];
  return orOk(findings, "tls", "the masters and agents require TLS");
}

function checkAuthentication({ statuses, processes }: ProductionReport): readonly Finding[] {
  const agents = ofKind(processes, "agent");
  // Masters that do not report their openness are older than authentication.
  const masters = statuses.filter(({ openness }) => openness !== null).map(({ self }) => `master ${self}`);
  const findings = [
    ...warnOfNames(
      "auth",
      "unauthenticated requests are accepted by",
      [...masters, ...namesWhere(agents, isUnauthenticated)],
      "Enable each of their authenticate-* settings. Their logs name the missing ones at startup.",
    ),
    ...unread("auth", agents),
  ];
  return orOk(findings, "auth", "clients on the network must authenticate");
}

/** Decides as the agent does at startup. */
function isUnauthenticated(flags: Flags): boolean {
  const camelCase = (name: string) => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  const { requiresAuthentication } = toAgentAccessConfig(
    Object.fromEntries(Object.entries(flags).map(([name, value]) => [camelCase(name), value])),
  );
  const exposure = { listenHost: flags.listen ?? "", requiresAuthentication, authFlag: "" };
  return insecureWarning({ daemon: "agent", ...exposure }) !== null;
}

function checkRuntimes({ processes }: ProductionReport): readonly Finding[] {
  const agents = ofKind(processes, "agent");
  const findings = [
    ...warnOfNames(
      "containerd",
      "agents that cannot run images, which namespaces require by default",
      namesWhere(agents, ({ runtime }) => runtime !== "containerd"),
      'Install containerd, set "runtime": "containerd" in their settings, and restart them.',
    ),
    ...unread("containerd", agents),
  ];
  return orOk(findings, "containerd", `the agents run containers (${agents.length})`);
}
