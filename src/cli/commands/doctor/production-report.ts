// Collects what the production checklist needs from a cluster.
import {
  BACKUP_PATHS,
  type BackupRepositoryInfo,
  type VolumeBackupStatus,
} from "../../../contract/backups/views.ts";
import type { VolumeListing } from "../../../contract/named-volumes.ts";
import type { ProcessReport } from "../../../host/doctor/cluster.ts";
import { CONNECT_TIMEOUT_MS, PARALLEL_REQUESTS_MAX } from "../../../host/doctor/limits.ts";
import { parseAddressOrThrow } from "../../../host/net/tcp-network.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";
import { credentialsFor } from "../../client/agents.ts";
import { type HttpHeaders, request } from "../../client/http.ts";
import { discoverAddress } from "../../client/services.ts";
import type { ProcessFlags, ProductionReport } from "./production.ts";
import { read } from "./read.ts";

/** @param standbys addresses of services processes, in addition to those on the masters' machines */
export async function collectProduction(
  leader: string,
  reports: readonly ProcessReport[],
  standbys: readonly string[],
): Promise<Omit<ProductionReport, "members" | "statuses">> {
  const credentials = await credentialsFor(null).catch(() => undefined);
  const [processes, services, repository, volumes] = await Promise.all([
    Promise.all(reports.map((each) => readFlags(each, each.kind === "agent" ? credentials : undefined))),
    findServices(leader, reports, standbys).then(ok, (error) => err(errorMessage(error))),
    readJson<BackupRepositoryInfo>(leader, BACKUP_PATHS.repository),
    readVolumes(leader),
  ]);
  return { processes, services, repository, volumes };
}

async function readJson<T>(
  address: string,
  path: string,
  credentials?: HttpHeaders,
): Promise<Result<T, string>> {
  const body = await read(address, path, credentials);
  return body.ok ? ok(JSON.parse(body.value) as T) : body;
}

async function readFlags(
  { name, kind, address }: ProcessReport,
  credentials?: HttpHeaders,
): Promise<ProcessFlags> {
  const body = await readJson<{ readonly flags: Record<string, string> }>(address, "/flags", credentials);
  return { name, kind, flags: body.ok ? ok(body.value.flags) : body };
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

async function readVolumes(leader: string): Promise<ProductionReport["volumes"]> {
  const listing = await readJson<VolumeListing>(leader, "/tepui/v1/volumes");
  if (!listing.ok) return listing;
  const paths = listing.value.volumes.map(
    ({ name, owner }) => `${BACKUP_PATHS.backups}/status?${new URLSearchParams({ name, owner })}`,
  );
  const statuses: VolumeBackupStatus[] = [];
  for (let at = 0; at < paths.length; at += PARALLEL_REQUESTS_MAX) {
    const batch = paths.slice(at, at + PARALLEL_REQUESTS_MAX);
    for (const status of await Promise.all(batch.map((path) => readJson<VolumeBackupStatus>(leader, path)))) {
      if (!status.ok) return status;
      statuses.push(status.value);
    }
  }
  return ok(statuses);
}
