// The role, the user, the network and the secrets of `tepui run` in a namespace.
import { InvalidArgumentError } from "commander";
import {
  type Membership,
  NAMESPACE_SECRET_PREFIX,
  namespaceNameOf,
} from "../../../contract/auth/namespaces.ts";
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";
import type { TaskRequest } from "../../../frameworks/sdk/index.ts";
import { isScoped, qualifyPath, requireNamespace } from "../../../host/definitions/namespace-scope.ts";
import { type ClusterTarget, callLeader, electionTarget } from "../../client/masters.ts";
import { isInScope, type NamespaceFlags } from "../../flags/namespace-scope.ts";
import type { Setting } from "../../flags/settings.ts";

export const secretSetting = {
  flags: "--env-secret <variable=name>",
  description: "set an environment variable to a secret of the namespace; can be repeated",
  separator: ",",
  parse(text): readonly [variable: string, name: string] {
    const [, variable = "", name] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    if (name === undefined)
      throw new InvalidArgumentError("It must be VARIABLE=NAME, such as TOKEN=api-token.");
    return [variable.trim(), name.trim()];
  },
} as const satisfies Setting;

export interface NamespacedRunFlags extends NamespaceFlags {
  readonly master: readonly string[];
  readonly role: string;
  readonly image?: string;
  readonly user?: string;
  readonly network?: string;
  readonly envSecret?: readonly (readonly [variable: string, name: string])[];
}

export async function withNamespaceDefaults<Flags extends NamespacedRunFlags>(flags: Flags): Promise<Flags> {
  if (!isScoped(flags)) return flags;
  const role = flags.role === "*" ? requireNamespace(flags) : flags.role;
  if (!isInScope(role, flags))
    throw new Error(`role ${role} is not in namespace ${flags.namespace}; use ${flags.namespace}/${role}`);
  const target = electionTarget(flags.master);
  const user = flags.user ?? (await fetchBoundUser(target, role));
  const scoped = { ...flags, role, ...(user && { user }) };
  if (flags.image === undefined || flags.network !== undefined) return scoped;
  const { range } = await callLeader(target, "GET /tepui/v1/networks");
  return { ...scoped, network: range === null ? "bridge" : CLUSTER_NETWORK };
}

/** The command itself waits for masters that do not respond. */
async function fetchBoundUser(target: ClusterTarget, role: string): Promise<Membership["unixUser"]> {
  const client = await callLeader(target, "GET /tepui/v1/whoami").catch(() => undefined);
  return client?.memberships?.find(({ namespace }) => namespace === namespaceNameOf(role))?.unixUser;
}

export function toSecretFields(flags: NamespacedRunFlags): Pick<TaskRequest, "secrets"> {
  const references = flags.envSecret?.map(([variable, name]) => [
    variable,
    NAMESPACE_SECRET_PREFIX + qualifyPath(name, flags),
  ]);
  return references === undefined ? {} : { secrets: Object.fromEntries(references) };
}
