// `tepui setup --remove`. A removed machine's directory stays: it has the certificates to revoke, and reserves the name.
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { masterUserDataFile } from "../../../host/setup/heat-template.ts";
import { type ClusterPlan, formatJson, type Machine, memberText } from "../../../host/setup/machines.ts";
import { formatAddress } from "../../../kernel/address.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { printNotice } from "../../output/terminal.ts";

export type Machines = Pick<ClusterPlan, "masters" | "agents">;

export function selectMachines(
  all: Machines,
  names: readonly string[],
): Record<"kept" | "removed", Machines> {
  const known = [...all.masters, ...all.agents].map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`cannot remove ${unknown}: the directory has ${known.join(", ") || "no machines"}`);
  const select = (isRemoved: boolean): Machines => ({
    masters: all.masters.filter(({ name }) => names.includes(name) === isRemoved),
    agents: all.agents.filter(({ name }) => names.includes(name) === isRemoved),
  });
  if (names.length > 0 && select(false).masters.length === 0)
    throw new Error("cannot remove all masters: add the new ones first");
  return { kept: select(false), removed: select(true) };
}

/** Lists the plan's masters in the settings of its machines, and keeps all other settings. */
export async function forgetMasters(
  dir: string,
  cloudDir: string,
  plan: ClusterPlan,
  removed: readonly Machine[],
): Promise<void> {
  const master = plan.masters.map(({ address }) => formatAddress(address));
  for (const { name } of plan.masters) {
    await updateSettings(join(dir, name, "master.json"), { member: plan.masters.map(memberText) });
    await updateSettings(join(dir, name, "services.json"), { master });
  }
  for (const { name } of plan.agents) await updateSettings(join(dir, name, "agent.json"), { master });
  for (const machine of removed) await rm(join(cloudDir, masterUserDataFile(machine)), { force: true });
}

async function updateSettings(file: string, changes: object): Promise<void> {
  try {
    await writeFile(file, formatJson({ ...JSON.parse(await readFile(file, "utf8")), ...changes }));
  } catch (error) {
    printNotice(`${file} was not updated: ${errorMessage(error)}`);
  }
}
