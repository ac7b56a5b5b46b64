// `tepui namespace`: manages namespaces, with their quota, workload policy and members.

import { Command, InvalidArgumentError } from "commander";
import { limitName, MAXIMUM_NAMES, maximumOf } from "../../../access/maxima.ts";
import { MEMBER_ROLES, type MemberRef, type MemberRole, parseMember } from "../../../access/namespaces.ts";
import {
  DEFAULT_MAXIMA,
  DEFAULT_WORKLOAD_POLICY,
  type WorkloadPolicy,
} from "../../../access/workload-policy.ts";
import type { Call, RouteName } from "../../../contract/calls/route-request.ts";
import type { NamespaceChanges, NamespaceInfo, NewNamespace } from "../../../contract/namespace-listing.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { fetchTasks } from "../../client/tasks.ts";
import { type OperatorFlags, operatorSettings, serviceSettings } from "../../flags/client-settings.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { maxPrioritySetting } from "../../flags/priority-flags.ts";
import { type Amounts, parseAmounts } from "../../flags/resource-amounts.ts";
import { type FlagsOf, type Setting, validated, withSettings } from "../../flags/settings.ts";
import { changedTimeLimits, namespaceTimeSettings } from "../../flags/time-limit-flags.ts";
import { yesSetting } from "../../output/confirm.ts";
import { print, printResult } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";
import { formatQuotaError } from "../cluster/quota.ts";
import { storeOvercommitment, unboundedQuotaNote } from "./limit-notes.ts";
import { changedMaxima, parseMaxFlag } from "./max-flags.ts";
import { resolveMember } from "./member-names.ts";
import { printNamespace, printNamespaces } from "./output.ts";
import { parseRuleFlag, policyChanges, RULE_LIST } from "./policy-flags.ts";
import { policyWarnings } from "./policy-warnings.ts";
import { removeNamespace } from "./remove.ts";
import { bindingChange, bindingNotes, exposureWarnings, uncheckedNameNotes } from "./unix-users.ts";

const NAME_HELP = "name of the namespace";
const MEMBER_HELP = "a principal, token:ID or group:NAME";

const NOT_ENFORCED_WARNING =
  "Warning: this cluster does not authenticate you, so membership does not restrict anyone. " +
  "The quota and the workload policy still apply.";

const adoptSetting: Setting = {
  flags: "--adopt",
  description: "give the members what a deleted namespace of this name has left",
  variable: "TEPUI_NAMESPACE_ADOPT",
};

const removeSettings: readonly Setting[] = [
  {
    flags: "--force",
    description:
      "delete the namespace even if it has secrets or definitions of services and jobs, which are kept",
  },
  {
    flags: "--purge",
    description:
      "also delete everything that the namespace owns, with its data, after asking; works after the namespace's deletion too",
    variable: "TEPUI_NAMESPACE_PURGE",
  },
  yesSetting,
  ...new Set([...serviceSettings, ...operatorSettings]),
];

const changeSettings = [
  {
    flags: "--guarantee <amounts>",
    description:
      'resources guaranteed to the namespace, such as "cpus:10;mem:4G", or none; plain sizes are in MB',
    parse: parseAmountsOrNone,
  },
  {
    flags: "--limit <amounts>",
    description: "maximum resources of the namespace, or none; omitted resources are unlimited",
    parse: parseAmountsOrNone,
  },
  {
    flags: "--force",
    description:
      "set the quota even if the guarantees exceed the cluster's capacity or the usage exceeds the limit",
  },
  {
    flags: "--max <name=value>",
    description:
      "set a limit, or remove it with the value none; sizes are in MB; can be repeated. The word defaults adds the limits that are missing. " +
      `A new namespace has ${MAXIMUM_NAMES.map((name) => `${limitName(name)}=${maximumOf(DEFAULT_MAXIMA, name)}`).join(", ")}`,
    variable: "TEPUI_NAMESPACE_MAX",
    separator: ",",
    parse: (text) => validated(text, parseMaxFlag),
  },
  ...namespaceTimeSettings,
  maxPrioritySetting,
  ruleSetting(
    "allow",
    `allow a rule of the workload policy, or add values to it; the rules are ${RULE_LIST}`,
  ),
  ruleSetting("deny", "deny a rule of the workload policy, or remove values from it"),
  ...operatorSettings,
] as const satisfies readonly Setting[];

const memberSettings = MEMBER_ROLES.map(
  (role): Setting => ({
    flags: `--${role} <member>`,
    description: `add a member with the role ${role}: ${MEMBER_HELP}; can be repeated`,
    variable: `TEPUI_NAMESPACE_${role.toUpperCase()}S`,
    separator: ";",
    parse: (text) => validated(text, parseMemberFlag),
  }),
);

const roleSetting: Setting = {
  flags: "--role <role>",
  description: "the member's role in the namespace",
  variable: "TEPUI_MEMBER_ROLE",
  choices: MEMBER_ROLES,
  default: "developer",
};

type ChangeFlags = FlagsOf<typeof changeSettings>;

type CreateFlags = ChangeFlags & { readonly adopt?: boolean } & {
  readonly [Role in MemberRole]?: readonly string[];
};

export function namespaceCommand(): Command {
  const command = new Command("namespace").description(
    "manage namespaces, which separate the teams of a cluster",
  );
  const add = (name: string, description: string, settings: readonly Setting[] = operatorSettings): Command =>
    withSettings(command.command(name).description(description), settings);
  add("create", "create a namespace with its quota, policy and members", [
    ...memberSettings,
    adoptSetting,
    ...changeSettings,
  ])
    .argument("<name>", "name of the namespace, of its role and of its service group")
    .action(create);
  add("ls", "list the namespaces that you may see", [watchSetting, ...operatorSettings]).action(
    withWatch(list),
  );
  withNamespace(
    add("show", "show a namespace's quota, usage, members and policy"),
    undefined,
    "the default for the name",
  )
    .argument("[name]", NAME_HELP)
    .action(show);
  add(
    "update",
    "change a namespace's quota or workload policy; running tasks are not stopped",
    changeSettings,
  )
    .argument("<name>", NAME_HELP)
    .action(update);
  add("add-member", "add a member or change its role", [roleSetting, ...operatorSettings])
    .argument("<name>", NAME_HELP)
    .argument("<member>", MEMBER_HELP)
    .action(addMember);
  add("remove-member", "remove a member; a token that is valid only in the namespace is revoked")
    .argument("<name>", NAME_HELP)
    .argument("<member>", `${MEMBER_HELP}, or the name of a token`)
    .action(removeMember);
  add("bind-user", "run a member's tasks as a Unix user; members without a binding can then run nothing")
    .argument("<name>", NAME_HELP)
    .argument("<member>", "a principal, or the name of a token")
    .argument("<user>", "name of a user on the agents")
    .action(bindUser);
  add("unbind-user", "remove a member's binding to a Unix user")
    .argument("<name>", NAME_HELP)
    .argument("<member>", "a principal, or the name of a token")
    .action((name, member, flags) => bindUser(name, member, undefined, flags));
  add("release", "restore the cluster-wide rights that a principal lost when it became a member")
    .argument("<member>", "a principal or token:ID")
    .action(release);
  add("rm", "delete a namespace with its quotas and tokens, and list what remains", removeSettings)
    .argument("<name>", NAME_HELP)
    .action(removeNamespace);
  return command;
}

function ruleSetting<Name extends "allow" | "deny">(name: Name, description: string) {
  return {
    flags: `--${name} <rule[=value,...]>`,
    description: `${description}; can be repeated`,
    variable: `TEPUI_NAMESPACE_${name.toUpperCase()}`,
    separator: ";",
    parse: (text: string) => validated(text, parseRuleFlag),
  } as const;
}

function parseAmountsOrNone(text: string): Amounts {
  return text.trim().toLowerCase() === "none" ? {} : parseAmounts(text);
}

function parseMemberFlag(text: string): MemberRef {
  const member = parseMember(text);
  if (member === null) throw new InvalidArgumentError(`"${text}" is not ${MEMBER_HELP}.`);
  return member;
}

async function create(name: string, flags: CreateFlags): Promise<void> {
  const members = MEMBER_ROLES.flatMap((role) =>
    (flags[role] ?? []).map((text) => ({ ...parseMemberFlag(text), role })),
  );
  const namespace: NewNamespace = {
    name,
    members,
    ...(flags.adopt === true && { adopt: true }),
    ...changesOf({ ...DEFAULT_WORKLOAD_POLICY, max: DEFAULT_MAXIMA }, flags),
  };
  await sendChanges(flags, "POST /tepui/v1/namespaces", { body: namespace });
  const created = await fetchNamespace(name, flags);
  printNamespace(created, flags);
  for (const warning of await policyWarnings(created.name, flags)) print(warning, process.stderr);
  if (flags.limit === undefined && Object.keys(created.limits).length === 0)
    print(unboundedQuotaNote(created.name, created.policy.max?.share), process.stderr);
  await warnAboutStore(flags);
  if (flags.allow !== undefined) await warnAboutExposure(created.name, flags);
  const client = await callLeader(clusterTarget(flags), "GET /tepui/v1/whoami");
  if (client.name === null) print(NOT_ENFORCED_WARNING, process.stderr);
}

async function update(name: string, flags: ChangeFlags): Promise<void> {
  const { guarantee, limit, max, allow, deny, defaultTimeLimit, maxTimeLimit, maxPriority } = flags;
  if (
    (guarantee ?? limit ?? max ?? allow ?? deny ?? defaultTimeLimit ?? maxTimeLimit ?? maxPriority) ===
    undefined
  )
    throw new Error(
      "specify --guarantee, --limit, --max, --default-time-limit, --max-time-limit, --max-priority, --allow or --deny",
    );
  const before = await fetchNamespace(name, flags);
  await sendChanges(flags, "PUT /tepui/v1/namespaces/{name}", {
    params: { name },
    body: changesOf(before.policy, flags),
  });
  await show(name, flags);
  if (flags.allow !== undefined) await warnAboutExposure(before.name, flags);
  if (flags.max !== undefined) await warnAboutStore(flags);
}

async function warnAboutStore(flags: OperatorFlags): Promise<void> {
  const warning = storeOvercommitment(await fetchAll(flags));
  if (warning !== undefined) print(`Warning: ${warning}`, process.stderr);
}

function changesOf(policy: WorkloadPolicy, flags: ChangeFlags): NamespaceChanges {
  const { guarantee, limit, max, maxPriority, force = false, allow = [], deny = [] } = flags;
  return {
    policy: {
      ...policyChanges(policy, allow, deny),
      ...changedTimeLimits(policy, flags),
      ...(maxPriority !== undefined && { maxPriority: maxPriority === "none" ? null : maxPriority }),
      ...(max && { max: changedMaxima(policy.max ?? {}, max) }),
    },
    force,
    ...omitUndefined({ guarantees: guarantee, limits: limit }),
  };
}

async function sendChanges<Name extends RouteName>(flags: OperatorFlags, ...call: Call<Name>): Promise<void> {
  await callLeader<Name>(clusterTarget(flags), ...call).catch((error: unknown) => {
    // The error keeps its class, which decides the exit code.
    if (error instanceof Error) error.message = formatQuotaError(errorMessage(error));
    throw error;
  });
}

async function fetchAll(flags: OperatorFlags): Promise<readonly NamespaceInfo[]> {
  const { namespaces } = await callLeader(clusterTarget(flags), "GET /tepui/v1/namespaces");
  return namespaces;
}

async function list(flags: OperatorFlags): Promise<void> {
  printNamespaces(await fetchAll(flags), flags);
}

async function show(given: string | undefined, flags: OperatorFlags & NamespaceFlags): Promise<void> {
  const name = given ?? flags.namespace;
  if (name === undefined) throw new Error("name a namespace; tepui namespace ls lists them");
  printNamespace(await fetchNamespace(name, flags), flags);
}

async function addMember(
  name: string,
  member: string,
  flags: OperatorFlags & { readonly role: MemberRole },
): Promise<void> {
  const { role } = flags;
  const input = { params: { name, member }, body: { role } };
  await callLeader(clusterTarget(flags), "PUT /tepui/v1/namespaces/{name}/members/{member+}", input);
  printResult(
    flags,
    { namespace: name, member, role },
    `${member} has the role ${role} in namespace ${name}.`,
  );
}

async function removeMember(name: string, text: string, flags: OperatorFlags): Promise<void> {
  const member = resolveMember(await fetchNamespace(name, flags), text);
  const params = { name, member };
  await callLeader(clusterTarget(flags), "DELETE /tepui/v1/namespaces/{name}/members/{member+}", { params });
  printResult(flags, { namespace: name, removed: member }, `Removed ${member} from namespace ${name}.`);
}

async function bindUser(
  name: string,
  member: string,
  user: string | undefined,
  flags: OperatorFlags,
): Promise<void> {
  const before = await fetchNamespace(name, flags);
  const unixUser = bindingChange(before, member, user);
  await sendChanges(flags, "PUT /tepui/v1/namespaces/{name}", { params: { name }, body: { unixUser } });
  const after = await fetchNamespace(name, flags);
  const outcome = user === undefined ? "has no Unix user" : `runs tasks as ${user}`;
  printResult(
    flags,
    { namespace: name, member, user: user ?? null },
    `${member} ${outcome} in namespace ${name}.`,
  );
  const tasks = await fetchTasks({ ...clusterTarget(flags), namespace: after.name });
  const definitions = await policyWarnings(after.name, flags, user?.trim());
  for (const note of [
    ...uncheckedNameNotes(before, unixUser),
    ...bindingNotes(before, after, tasks),
    ...definitions,
  ])
    print(note, process.stderr);
  await warnAboutExposure(after.name, flags);
}

async function warnAboutExposure(name: string, flags: OperatorFlags): Promise<void> {
  for (const warning of exposureWarnings(name, await fetchAll(flags))) print(warning, process.stderr);
}

async function release(member: string, flags: OperatorFlags): Promise<void> {
  await callLeader(clusterTarget(flags), "DELETE /tepui/v1/confined-principals", { query: { name: member } });
  printResult(flags, { released: member }, `${member} is no longer confined to its namespaces.`);
}

async function fetchNamespace(name: string, flags: OperatorFlags): Promise<NamespaceInfo> {
  return await callLeader(clusterTarget(flags), "GET /tepui/v1/namespaces/{name}", { params: { name } });
}
