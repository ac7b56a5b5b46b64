// `tepui roles`: lists roles with their weights, resources and quotas.
import { Command } from "commander";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Amounts, formatAmounts } from "../../flags/resource-amounts.ts";
import { withSettings } from "../../flags/settings.ts";
import { tableOf } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";

/** A role as `/roles` returns it. Amounts are keyed by resource name; for ranges and sets, they count the elements. */
export interface RoleView {
  readonly name: string;
  readonly weight: number;
  readonly frameworks: readonly string[];
  readonly allocated: Amounts;
  readonly offered: Amounts;
  readonly reserved: Amounts;
  readonly quota: { readonly guarantee: Amounts; readonly limit: Amounts };
}

export function rolesCommand(): Command {
  const command = new Command("roles").description(
    "list the roles that are in use or configured, with their allocated, offered and reserved resources",
  );
  return withSettings(command, [watchSetting, ...operatorSettings]).action(withWatch(show));
}

async function show(flags: OperatorFlags): Promise<void> {
  const { roles } = (await queryLeader("/roles", clusterTarget(flags))) as {
    readonly roles: readonly RoleView[];
  };
  if (flags.json === true) printJson(roles);
  else print(roles.length === 0 ? "There are no roles: no framework is subscribed." : rolesTable(roles));
}

/** Omits columns that are empty for every role. */
export function rolesTable(roles: readonly RoleView[]): readonly Line[] {
  const column = (amountsOf: (role: RoleView) => Amounts) =>
    roles.some((role) => Object.keys(amountsOf(role)).length > 0) &&
    ((role: RoleView) => formatAmounts(amountsOf(role)));
  return tableOf(roles, {
    ROLE: ({ name }) => name,
    WEIGHT: ({ weight }) => weight,
    FRAMEWORKS: ({ frameworks }) => frameworks.length,
    ALLOCATED: column(({ allocated }) => allocated),
    OFFERED: column(({ offered }) => offered),
    RESERVED: column(({ reserved }) => reserved),
    GUARANTEED: column(({ quota }) => quota.guarantee),
    LIMIT: column(({ quota }) => quota.limit),
  });
}
