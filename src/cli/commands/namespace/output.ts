// The tables of `tepui namespace`.
import { formatMaximum, limitName, MAXIMA, MAXIMUM_NAMES, maximumOf } from "../../../access/maxima.ts";
import { formatMember } from "../../../access/namespaces.ts";
import { formatRuleValue, POLICY_FIELDS } from "../../../access/policy-rules.ts";
import { defaultTimeLimit, describeTimeLimits } from "../../../access/time-limits.ts";
import { RULE_NAMES } from "../../../access/workload-policy.ts";
import type { NamespaceInfo } from "../../../contract/namespace-listing.ts";
import { formatAmounts } from "../../flags/resource-amounts.ts";
import { printList, table } from "../../output/table.ts";
import { type OutputFlags, print, printJson } from "../../output/terminal.ts";

export function printNamespaces(namespaces: readonly NamespaceInfo[], flags: OutputFlags): void {
  printList(
    flags,
    namespaces,
    "No namespaces. An administrator creates one with: tepui namespace create NAME",
    {
      NAMESPACE: ({ name }) => name,
      GUARANTEED: ({ guarantees }) => formatAmounts(guarantees),
      LIMIT: ({ limits }) => formatAmounts(limits),
      ALLOCATED: ({ allocated }) => formatAmounts(allocated),
      MEMBERS: ({ members }) => members.length,
      "YOUR ROLE": ({ yourRole }) => yourRole ?? "-",
    },
  );
}

export function printNamespace(namespace: NamespaceInfo, flags: OutputFlags): void {
  if (flags.json === true) printJson(namespace);
  else printDetails(namespace);
}

function printDetails(namespace: NamespaceInfo): void {
  const { name, members, policy } = namespace;
  printNamespaces([namespace], {});
  print("");
  const memberRows = members.map((member) =>
    member.principal === undefined
      ? [formatMember(member), member.role, ""]
      : [member.principal, member.role, member.name],
  );
  if (members.length === 0)
    print(`No members. Create a token for one with: tepui tokens create NAME --namespace ${name}`);
  else print(table(["MEMBER", "ROLE", "TOKEN ID"], memberRows));
  print("");
  const userRows = (policy.unixUsers ?? []).map(({ principal, user }) => [principal, user]);
  if (userRows.length > 0) print([...table(["PRINCIPAL", "UNIX USER"], userRows), ""]);
  const limitRows = MAXIMUM_NAMES.map((each) => {
    const { per } = MAXIMA[each];
    const used = namespace.used?.[each];
    const maximum = maximumOf(policy.max, each);
    return [
      limitName(each),
      `${formatMaximum(each, maximum)}${per === undefined || maximum === undefined ? "" : ` per ${per}`}`,
      used === undefined ? "-" : formatMaximum(each, used),
    ];
  });
  print(table(["LIMIT", "MAXIMUM", "USED"], limitRows));
  if (policy.maxPriority != null) print(["", `Maximum priority: ${policy.maxPriority}`]);
  if (defaultTimeLimit(policy) !== undefined)
    print([
      "",
      `Time limit of batch tasks: ${describeTimeLimits(policy)}`,
      "It does not apply to services, Compose services, or containers and pods that always restart.",
    ]);
  const ruleRows = POLICY_FIELDS.map((field) => [
    RULE_NAMES[field],
    formatRuleValue(policy[field] ?? (field === "logOptOut" || undefined)),
  ]);
  print(["", ...table(["POLICY RULE", "SETTING"], ruleRows)]);
}
