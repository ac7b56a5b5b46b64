// `tepui roles`: lists roles with their weights, resources and quotas.
import { Command } from "commander";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type Amounts, formatAmounts } from "../../flags/resource-amounts.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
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
  const amounts: readonly (readonly [string, (role: RoleView) => Amounts])[] = [
    ["ALLOCATED", ({ allocated }) => allocated],
    ["OFFERED", ({ offered }) => offered],
    ["RESERVED", ({ reserved }) => reserved],
    ["GUARANTEED", ({ quota }) => quota.guarantee],
    ["LIMIT", ({ quota }) => quota.limit],
  ];
  const columns = amounts.filter(([, amountsOf]) =>
    roles.some((role) => Object.keys(amountsOf(role)).length > 0),
  );
  const rows = roles.map((role) => [
    role.name,
    String(role.weight),
    String(role.frameworks.length),
    ...columns.map(([, amountsOf]) => formatAmounts(amountsOf(role))),
  ]);
  return table(["ROLE", "WEIGHT", "FRAMEWORKS", ...columns.map(([header]) => header)], rows);
}
