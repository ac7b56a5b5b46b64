// Asks every master, services process and agent which CAs it has loaded.

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { findByDigest } from "../../../host/tls/certificates.ts";
import { CA_REPORT_HEADER, type CaReport } from "../../../http/ca-report.ts";
import { DEFAULT_PORTS, formatAddress } from "../../../kernel/address.ts";
import { errorMessage, hasCode } from "../../../kernel/errors.ts";
import { request, requestStream } from "../../client/http.ts";
import { callLeader, clusterTarget, findLeader, queryLeader } from "../../client/masters.ts";
import { fetchMembers } from "../../client/members.ts";
import { createServicesClient } from "../../client/services.ts";
import type { Rotation } from "./rotation.ts";

const PROBES_AT_ONCE_MAX = 50;
const PROBE_TIMEOUT_MS = 5_000;

/** The digests that the list of every report must contain. */
export interface Requirement {
  readonly list: keyof CaReport;
  readonly ca: string;
  readonly raftCa: string;
}

interface Daemon {
  readonly kind: "master" | "services" | "agent";
  readonly name: string;
  readonly address: string;
}

/** @returns one line for everything that would lose its connection in the next step */
export async function findUnready(rotation: Rotation, requirement: Requirement): Promise<readonly string[]> {
  const daemons = (await listDaemons(rotation)).values();
  const unready: string[] = [];
  const work = async () => {
    for (const daemon of daemons) {
      const reason = await probe(daemon, requirement);
      if (reason !== null) unready.push(`${daemon.kind} ${daemon.name} at ${daemon.address} ${reason}`);
    }
  };
  await Promise.all(Array.from({ length: PROBES_AT_ONCE_MAX }, work));
  return [
    ...unready.sort(),
    ...(await unreachableAgents(rotation)),
    ...(await outdatedServices(rotation, requirement)),
    ...(await outdatedInvitations(rotation, requirement)),
  ];
}

async function listDaemons({ dir, plan, client }: Rotation): Promise<readonly Daemon[]> {
  const { members } = await fetchMembers(clusterTarget(client));
  const { slaves } = (await queryLeader("/slaves", clusterTarget(client))) as {
    readonly slaves: readonly { readonly hostname: string; readonly pid: string }[];
  };
  const services = plan.masters
    .filter(({ name }) => members.some(({ id }) => id === name))
    .map(async ({ name, address: { host } }): Promise<Daemon> => {
      const settings = await readFile(join(dir, name, "services.json"), "utf8").catch(() => "");
      const port = Number(/"port":\s*(\d+)/.exec(settings)?.[1] ?? DEFAULT_PORTS.services);
      return { kind: "services", name, address: formatAddress({ host, port }) };
    });
  return [
    ...members.map(({ id, apiAddress }): Daemon => ({ kind: "master", name: id, address: apiAddress })),
    ...(await Promise.all(services)),
    ...slaves.map(
      ({ hostname, pid }): Daemon => ({ kind: "agent", name: hostname, address: pid.replace(/^.*@/, "") }),
    ),
  ];
}

/** @returns why the daemon is not ready, or null */
async function probe({ kind, address }: Daemon, { list, ca, raftCa }: Requirement): Promise<string | null> {
  try {
    const url = `http://${address}${kind === "services" ? "/ping" : "/health"}`;
    const options = { headers: { [CA_REPORT_HEADER]: "1" }, timeoutMs: PROBE_TIMEOUT_MS };
    const report = (await requestStream(url, options)).resume().headers[CA_REPORT_HEADER];
    if (typeof report !== "string") return "does not report its CAs";
    const digests = (JSON.parse(report) as CaReport)[list];
    if (digests.includes(ca) && (kind !== "master" || digests.includes(raftCa))) return null;
    return list === "trusted" ? "does not trust the new CA" : "has a certificate from the old CA";
  } catch (error) {
    // The services share their master's directory, and read it when they start.
    if (kind === "services" && hasCode(error, "ECONNREFUSED")) return null;
    return `does not respond: ${errorMessage(error)}`;
  }
}

async function unreachableAgents({ client }: Rotation): Promise<readonly string[]> {
  const { text } = await request(`http://${await findLeader(clusterTarget(client))}/metrics`);
  const count = /^tepui_agents\{state="unreachable"\} ([1-9]\d*)$/m.exec(text)?.[1];
  return count === undefined ? [] : [`agents that are marked unreachable: ${count}`];
}

/** An ingress that an earlier release deployed has the CA in its definition. */
async function outdatedServices({ client }: Rotation, { ca }: Requirement): Promise<readonly string[]> {
  interface Apps {
    readonly apps: readonly { readonly id: string; readonly env?: { readonly TEPUI_CA?: unknown } }[];
  }
  const { apps } = await createServicesClient(client)
    .then((services) => services.get<Apps>("/v2/apps"))
    .catch((): Apps => ({ apps: [] }));
  const isOutdated = (pem: unknown) =>
    typeof pem === "string" && pem.includes("-----BEGIN ") && findByDigest(pem, ca) === undefined;
  return apps
    .filter(({ env }) => isOutdated(env?.TEPUI_CA))
    .map(
      ({ id }) =>
        `service ${id} has only the old CA in TEPUI_CA${id === "/ingress" ? ": run tepui ingress --everywhere again" : ""}`,
    );
}

async function outdatedInvitations({ client }: Rotation, { ca }: Requirement): Promise<readonly string[]> {
  const { tokens } = await callLeader(clusterTarget(client), "GET /tepui/v1/tokens");
  return tokens
    .filter(({ invitation }) => invitation?.authorities.includes(ca) === false)
    .map(
      ({ id, principal }) =>
        `the invitation of ${principal} has only the old CA: replace it with one from tepui pool invite, then run tepui tokens revoke ${id}`,
    );
}
