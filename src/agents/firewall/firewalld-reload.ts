// Reloads firewalld, and restores what a reload discards: the runtime settings of its zones and policies, and iptables rules.

import { isDeepStrictEqual } from "node:util";
import { RULES_OUTPUT_BYTES_MAX } from "../networks/limits.ts";
import { runOrThrow, runProgram } from "../networks/programs.ts";
import { callFirewalld, type Settings } from "./firewalld-client.ts";

const KINDS = [
  { list: "zone.getZones", get: "zone.getZoneSettings2", set: "zone.setZoneSettings2" },
  { list: "policy.getPolicies", get: "policy.getPolicySettings", set: "policy.setPolicySettings" },
] as const;

/** The other settings cannot differ from the permanent ones. */
const RUNTIME_TYPE = /^[ab]/;

/** Restores all that it can before it rejects. */
export async function reloadFirewalld(): Promise<void> {
  const restores: (() => Promise<void>)[] = [];
  for (const { list, get, set } of KINDS)
    for (const name of await callFirewalld<string[]>(list)) {
      const before = await callFirewalld<Settings>(get, [name]);
      restores.push(async () => {
        const lost = lostSettings(before, await callFirewalld<Settings>(get, [name]));
        if (Object.keys(lost).length > 0) await callFirewalld(set, [name, lost]);
      });
    }
  for (const program of ["iptables", "ip6tables"]) restores.unshift(await saveIptables(program));
  await callFirewalld("reload");
  const errors: unknown[] = [];
  for (const restore of restores) await restore().catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}

/** firewalld 1.3 flushes iptables even with its nftables backend. @returns a function that undoes such a flush */
async function saveIptables(program: string): Promise<() => Promise<void>> {
  const save = async () => (await runProgram([`${program}-save`], {}, "", RULES_OUTPUT_BYTES_MAX)).stdout;
  const before = await save();
  return async () => {
    // With the iptables backend, the saved rules would replace firewalld's new ones.
    if (before.includes(":INPUT_ZONES")) return;
    const after = new Set((await save()).split("\n"));
    if (before.split("\n").some((line) => line.startsWith("-A ") && !after.has(line)))
      await runOrThrow([`${program}-restore`, "--wait"], {}, before);
  };
}

function lostSettings(before: Settings, after: Settings): Settings {
  const entries = Object.entries({ ...after, ...before })
    .filter(([key, { type }]) => RUNTIME_TYPE.test(type) && !isDeepStrictEqual(before[key], after[key]))
    .map(([key, { type }]) => [key, before[key] ?? { type, data: type === "b" ? false : [] }]);
  return Object.fromEntries(entries);
}
