// How the names of networks, virtual addresses and named volumes show their namespace. Masters and agents must agree.

const OWNER_PREFIX = "namespace:";
const SERVICE_SUFFIX = ".svc";

/** What an agent needs to know to keep a task's networks and volumes within its namespace. */
export interface TaskScope {
  readonly namespace: string;
  /** The named networks that the task shares with other namespaces. */
  readonly sharedNetworks: readonly string[];
  /** The workload policy rules out the bridge and CNI networks, which do not isolate namespaces. */
  readonly isConfined: boolean;
}

/** @param namespaces one, or a comma-separated list for a network that several namespaces share */
export function namespaceOwner(namespaces: string): string {
  return `${OWNER_PREFIX}${namespaces}`;
}

/** The principal of a namespace's token. No other credential has a colon in its name. */
export function namespacePrincipal(namespace: string, name: string): string {
  return `${namespace}:${name}`;
}

/** Empty if the owner is a principal. */
export function namespacesOfOwner(owner: string): readonly string[] {
  return owner.startsWith(OWNER_PREFIX) ? owner.slice(OWNER_PREFIX.length).split(",") : [];
}

/** `data` in the namespace `shop` is `shop/data`. A name that has a prefix keeps it. */
export function qualifiedName(namespace: string, name: string): string {
  return name.includes("/") ? name : `${namespace}/${name}`;
}

/** The part before the slash, or "". */
export function prefixOf(name: string): string {
  return name.slice(0, Math.max(0, name.indexOf("/")));
}

/** `db` and `db.shop` in the namespace `shop` are both `db.shop`. */
export function qualifiedDnsName(namespace: string, name: string): string {
  return `.${name}`.endsWith(`.${namespace}`) ? name : `${name}.${namespace}`;
}

/** `db.svc` in the namespace `shop` is `db.shop.svc`. */
export function qualifiedServiceName(namespace: string, name: string): string {
  return `${qualifiedDnsName(namespace, name.slice(0, -SERVICE_SUFFIX.length))}${SERVICE_SUFFIX}`;
}

/** `shop` for the virtual addresses `db.shop.svc` and `shop/db.marathon.l4lb.thisdcos.directory`. */
export function groupOfAddress(name: string): string {
  if (!name.endsWith(SERVICE_SUFFIX)) return prefixOf(name);
  const service = name.slice(0, -SERVICE_SUFFIX.length);
  return service.slice(service.lastIndexOf(".") + 1);
}
