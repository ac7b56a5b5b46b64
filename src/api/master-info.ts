// Builds the MasterInfo and VersionInfo that this master advertises.
import { MESOS_VERSION, toVersionInfo } from "../contract/api-version.ts";
import type { MasterInfo, VersionInfo } from "../contract/types.ts";
import { formatAddress } from "../kernel/address.ts";
import { canonicalIp, ipNumber } from "./convert/addresses.ts";
import type { Advertised } from "./types.ts";

const UNKNOWN_IP = "0.0.0.0";

export function masterInfo(advertised: Advertised): MasterInfo {
  const ip = addressOf(advertised);
  return {
    id: advertised.id,
    ip: ipNumber(ip ?? UNKNOWN_IP),
    port: advertised.port,
    pid: masterPid(advertised),
    hostname: advertised.host,
    version: MESOS_VERSION,
    address: { hostname: advertised.host, ...(ip === null ? {} : { ip }), port: advertised.port },
    ...(advertised.domain === undefined ? {} : { domain: domainOf(advertised.domain) }),
    capabilities: [{ type: "AGENT_UPDATE" }, { type: "AGENT_DRAINING" }],
  };
}

/** `master@127.0.0.1:5050`, `master@[::1]:5050` */
export function masterPid(advertised: Advertised): string {
  return `master@${formatAddress({ host: addressOf(advertised) ?? advertised.host, port: advertised.port })}`;
}

export function versionInfo({ version, build }: Advertised): VersionInfo {
  return {
    ...toVersionInfo(version),
    ...(build === undefined
      ? {}
      : {
          build_date: formatBuildDate(build.timeSeconds),
          build_time: build.timeSeconds,
          build_user: build.user,
          git_sha: build.gitSha,
        }),
  };
}

function addressOf({ ip, host }: Advertised): string | null {
  return ip ?? canonicalIp(host);
}

/** `2026-11-22 21:00:00 UTC` */
function formatBuildDate(seconds: number): string {
  return `${new Date(seconds * 1_000).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

function domainOf(domain: {
  readonly region: string;
  readonly zone: string;
}): NonNullable<MasterInfo["domain"]> {
  return { fault_domain: { region: { name: domain.region }, zone: { name: domain.zone } } };
}
