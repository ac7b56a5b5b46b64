// Collects what the production checklist needs from a cluster.
import type { ProcessReport } from "../../../host/doctor/cluster.ts";
import { CONNECT_TIMEOUT_MS } from "../../../host/doctor/limits.ts";
import { parseAddressOrThrow } from "../../../host/net/tcp-network.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok } from "../../../kernel/result.ts";
import { credentialsFor } from "../../client/agents.ts";
import { type HttpHeaders, request } from "../../client/http.ts";
import { discoverAddress } from "../../client/services.ts";
import type { ProcessFlags, ProductionReport } from "./production.ts";
import { readProcessFlags } from "./read.ts";
import { collectRepository } from "./repository.ts";

/** @param standbys addresses of services processes, in addition to those on the masters' machines */
export async function collectProduction(
  leader: string,
  reports: readonly ProcessReport[],
  standbys: readonly string[],
): Promise<Omit<ProductionReport, "members" | "statuses">> {
  const credentials = await credentialsFor(null).catch(() => undefined);
  const [processes, services, repository] = await Promise.all([
    Promise.all(reports.map((each) => readFlags(each, each.kind === "agent" ? credentials : undefined))),
    findServices(leader, reports, standbys).then(ok, (error) => err(errorMessage(error))),
    collectRepository(leader),
  ]);
  return { processes, services, ...repository };
}

async function readFlags(report: ProcessReport, credentials?: HttpHeaders): Promise<ProcessFlags> {
  const { name, kind } = report;
  const body = await readProcessFlags(report, credentials);
  if (!body.ok) return { name, kind, flags: body };
  const { flags } = JSON.parse(body.value) as { readonly flags: Record<string, string> };
  return { name, kind, flags: ok(flags) };
}

/** Standbys do not register anywhere, so this probes the active process's port on each master's machine. */
async function findServices(
  leader: string,
  reports: readonly ProcessReport[],
  standbys: readonly string[],
): Promise<readonly string[]> {
  const active = await discoverAddress([leader]);
  const { port } = parseAddressOrThrow(active);
  const nextToMasters = reports
    .filter(({ kind }) => kind === "master")
    .map(({ address }) => formatAddress({ ...parseAddressOrThrow(address), port }));
  // The active process may advertise another name of a master's machine, and must not count twice.
  const probed = [...new Set([...nextToMasters, ...standbys])].map(async (address) => {
    const options = { timeoutMs: CONNECT_TIMEOUT_MS, credentials: {} };
    const response = await request(`http://${address}/ping`, options).catch(() => null);
    return response?.text.includes("pong") === true ? [address] : [];
  });
  return (await Promise.all(probed)).flat();
}
