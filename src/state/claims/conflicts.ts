// Finds the claims that compete for the same traffic. Workloads outside namespaces count as one party.
import { namespaceNameOf } from "../../access/namespaces.ts";
import { ANY_HOST_NAME, parsePorts } from "../../kernel/declarations/claims.ts";
import type { ClusterState } from "../model.ts";
import { type Store, storeIdOf } from "../stores.ts";
import { unfilteredState } from "../visibility/unfiltered.ts";
import { bucketOf, type Claim, claimsIn, claimsInBucket, isRange, namespaceBucket } from "./index-claims.ts";

export interface HeldClaim extends Claim {
  readonly storeId: string;
  /** Undefined outside namespaces. */
  readonly namespace: string | undefined;
}

export function namespaceOfPath({ namespaces }: ClusterState, path: string): string | undefined {
  return path.includes("/", 1) ? namespaces.get(namespaceNameOf(path))?.name : undefined;
}

function* heldIn(state: ClusterState, buckets: (store: Store) => Iterable<string>): Iterable<HeldClaim> {
  for (const [storeId, store] of state.stores.all) {
    if (store.claims === undefined) continue;
    for (const bucket of buckets(store))
      for (const claim of claimsInBucket(store.claims, bucket))
        yield { ...claim, storeId, namespace: namespaceOfPath(state, claim.path) };
  }
}

/** Reads two buckets of each store, unless the claim is a range or a wildcard. */
export function overlapping(state: ClusterState, claim: Pick<Claim, "kind" | "name">): readonly HeldClaim[] {
  const [own, wide] = [bucketOf(claim), bucketOf({ kind: claim.kind, name: "*" })];
  const buckets = ({ claims }: Store) =>
    own === wide
      ? [...(claims?.keys() ?? [])].filter((bucket) => bucket.startsWith(claim.kind))
      : [own, wide];
  return [...heldIn(state, buckets)].filter(({ name }) =>
    claim.kind === "port"
      ? sharePort(claim.name, name)
      : covers(claim.name, name) || covers(name, claim.name),
  );
}

function sharePort(a: string, b: string): boolean {
  const [[firstA, lastA] = [0, 0], [firstB, lastB] = [0, 0]] = [parsePorts(a), parsePorts(b)];
  return firstA <= lastB && firstB <= lastA;
}

function covers(pattern: string, name: string): boolean {
  return pattern === name || (pattern.startsWith("*") && name.endsWith(pattern.slice(1)));
}

/** Within a namespace, a framework keeps its own workloads apart, but it does not know those of another framework. */
export function rivalsOf(state: ClusterState, claim: HeldClaim): readonly HeldClaim[] {
  if (isFallback(claim)) return [];
  return overlapping(state, claim).filter((other) => {
    const isSameStore = other.storeId === claim.storeId;
    // Two Kubernetes clusters never have nodes on one agent.
    if (isFallback(other) || (isSameStore && isRange(claim) && isRange(other))) return false;
    return other.namespace !== claim.namespace || (claim.namespace !== undefined && !isSameStore);
  });
}

/** An operator's wildcard must not keep the teams from using its subdomains. */
function isFallback({ name, namespace }: HeldClaim): boolean {
  return namespace === undefined && name.startsWith("*");
}

/** Names the rival only within the claim's namespace. */
export function describeConflict(claim: Omit<HeldClaim, "storeId">, rival: Partial<HeldClaim>): string {
  const { kind, name, namespace } = claim;
  if (name === ANY_HOST_NAME)
    return `a rule without Host matches host names outside namespace '${namespace}'`;
  const subject = isRange(claim) ? `a port in ${name}` : `${kind} ${name}`;
  if (rival.name === ANY_HOST_NAME) return `${subject} also matches another namespace's rule without Host`;
  const where = namespace === undefined ? "in a namespace" : `outside namespace '${namespace}'`;
  return `${subject} is already in use ${rival.namespace === namespace ? `by ${rival.path}` : where}`;
}

/** The conflicts of the visible workloads, which arise from work that is older than the registry or than its namespace. */
export function claimConflicts(visible: ClusterState): readonly { path: string; message: string }[] {
  const state = unfilteredState(visible);
  const conflicts: { path: string; message: string }[] = [];
  if (state.namespaces.size === 0) return conflicts;
  for (const store of visible.stores.all.values()) {
    if (store.claims === undefined) continue;
    for (const { declares } of store.entries.values())
      for (const each of claimsIn(declares)) {
        const claim = { ...each, storeId: storeIdOf(store), namespace: namespaceOfPath(state, each.path) };
        const [rival] = rivalsOf(state, claim);
        if (rival !== undefined)
          conflicts.push({ path: claim.path, message: describeConflict(claim, rival) });
      }
  }
  return conflicts;
}

/** A range counts as one port. */
export function publishedPortsOf(state: ClusterState, namespace: string): Set<string> {
  const held = [...heldIn(state, () => [namespaceBucket(namespace)])];
  return new Set(held.flatMap((claim) => (claim.namespace === namespace ? claim.name : [])));
}
