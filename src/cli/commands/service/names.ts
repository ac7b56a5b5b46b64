// Resolves the names of a service: its path `/shop/db`, its tasks' name `db.shop`, and their ids' prefix `shop_db`.
import { absolutePath, aliasesOf } from "../../../frameworks/shared/definitions/paths.ts";
import { qualifyPath } from "../../../host/definitions/namespace-scope.ts";
import { createServicesClient, type ServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import { isInScope } from "../../flags/namespace-scope.ts";
import { fetchServiceIds } from "./not-found.ts";
import { undefinedIfNotFound } from "./progress.ts";
import { covers } from "./volumes.ts";

/** Returns the path of the one service that has this alias, unless the name is itself a path in use. */
export async function resolveServiceName(name: string, flags: ServiceFlags): Promise<string> {
  if (name.includes("/") || !/[._]/.test(name)) return qualifyPath(name, flags);
  // The command itself reports an API that does not respond, if it needs it.
  return (await findByAlias(name, flags).catch(() => undefined)) ?? qualifyPath(name, flags);
}

async function findByAlias(name: string, flags: ServiceFlags): Promise<string | undefined> {
  const client = await createServicesClient(flags);
  const ids = await fetchServiceIds(client);
  const [only, another] = ids.filter((id) => isInScope(id, flags) && aliasesOf(id).includes(name));
  if (only === undefined || another !== undefined) return undefined;
  // A path may contain dots, but no underscores. For a member of several namespaces, a bare name is no path.
  if (name.includes("_") || flags.memberOf !== undefined) return only;
  const literal = absolutePath(qualifyPath(name, flags));
  return ids.includes(literal) || (await hasGroupOrVolumes(client, literal)) ? undefined : only;
}

async function hasGroupOrVolumes(client: ServicesClient, id: string): Promise<boolean> {
  const [group, listing] = await Promise.all([
    undefinedIfNotFound(client.get(`/v2/groups${id}`)),
    undefinedIfNotFound(client.get("/v2/volumes")),
  ]);
  return group !== undefined || listing?.volumes.some(({ service }) => covers(id, service)) === true;
}
