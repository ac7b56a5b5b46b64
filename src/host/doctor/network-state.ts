// Checks that the host still has the rules, links and sysctls that the agent has set up for its containers.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { findFaults } from "../../agents/cluster-network/inspection.ts";
import { readSavedTable } from "../../agents/cluster-network/journal.ts";
import { firstLine } from "../../agents/cluster-network/requirements.ts";
import { readKey } from "../../agents/cluster-network/wireguard-key.ts";
import type { Attachment } from "../../agents/networks/attachment.ts";
import { bridgeRepairs, bridgesOf } from "../../agents/networks/bridge-link.ts";
import { isNamespace } from "../../agents/networks/namespace.ts";
import { readRecord, recordedOwners } from "../../agents/networks/records.ts";
import { findRefusedTables } from "../../agents/networks/translated-rules.ts";
import type { Daemon } from "./daemon.ts";
import { type Finding, finding } from "./finding.ts";
import { isRoot, missingPrograms } from "./programs.ts";

/** A fault counts only if it lasts, because the agent may be just changing or repairing something. */
const RECHECKS = 3;
const RECHECK_MS = 700;

export async function checkNetworkState({ dataDirectory }: Daemon): Promise<readonly Finding[]> {
  // The other checks report missing programs.
  if (dataDirectory === null || !isRoot() || (await missingPrograms(["ip", "iptables"])).length > 0)
    return [];
  let findings = await inspect(dataDirectory);
  for (let i = 0; i < RECHECKS && findings.length > 0; i++) {
    await sleep(RECHECK_MS);
    const again = new Set((await inspect(dataDirectory)).map(({ message }) => message));
    findings = findings.filter(({ message }) => again.has(message));
  }
  return findings;
}

async function inspect(workDirectory: string): Promise<readonly Finding[]> {
  const faults = await findAllFaults(workDirectory).catch((error: unknown) => [firstLine(error)]);
  const repaired = { fix: "A running agent repairs this. Start it, or see the reason in its log." };
  const reload = {
    fix: "Start the agent. If your own rules cause this, load them with iptables-restore, not nft.",
  };
  return [
    ...faults.map((fault) => finding("network", "failure", fault, repaired)),
    ...(await findRefusedTables()).map((table) =>
      finding(
        "firewall",
        "warning",
        `iptables cannot read the table ${table}, so containers may not start`,
        reload,
      ),
    ),
  ];
}

async function findAllFaults(workDirectory: string): Promise<readonly string[]> {
  const attachments = await liveAttachments(join(workDirectory, "networks"));
  const repairs = await Promise.all(bridgesOf(attachments).map((each) => bridgeRepairs(each, attachments)));
  const dir = join(workDirectory, "cluster-network");
  const faults = await findFaults(await readSavedTable(dir), await readKey(dir));
  return [...new Set([...faults, ...repairs.flat().map(({ problem }) => problem)])];
}

async function liveAttachments(dir: string): Promise<readonly Attachment[]> {
  const all = (await recordedOwners(dir)).map(async (owner) => {
    const record = await readRecord(join(dir, owner)).catch(() => null);
    return record?.joined !== undefined && (await isNamespace(record.joined.namespace))
      ? record.attachments
      : [];
  });
  return (await Promise.all(all)).flat();
}
