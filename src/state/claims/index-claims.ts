// A store's index of the claims in its entries. It is derived from them, so snapshots omit it.
import { namespaceNameOf } from "../../access/namespaces.ts";
import type { Declaration } from "../../kernel/declarations/entry.ts";

export interface Claim {
  readonly kind: "port" | "host name";
  /** `80`, `30000-30999`, `example.com` or `*.example.com` */
  readonly name: string;
  /** The workload that has the claim. */
  readonly path: string;
}

/** By bucket, the number of entries that have each encoded claim. */
export type ClaimIndex = Map<string, Map<string, number>>;

export function claimsIn(declaration: Declaration | undefined): readonly Claim[] {
  if (declaration?.ports === undefined && declaration?.hostNames === undefined) return [];
  const { paths: [path = "/"] = [], ports = [], hostNames = [] } = declaration;
  return [
    ...ports.map((name) => ({ kind: "port", name, path }) as const),
    ...hostNames.map((name) => ({ kind: "host name", name, path }) as const),
  ];
}

export function isRange({ kind, name }: Pick<Claim, "kind" | "name">): boolean {
  return kind === "port" && name.includes("-");
}

/** Each port and each host name has a bucket. All ranges share the bucket of `*`, and so do all wildcards. */
export function bucketOf(claim: Pick<Claim, "kind" | "name">): string {
  return `${claim.kind} ${isRange(claim) || claim.name.startsWith("*") ? "*" : claim.name}`;
}

/** The bucket that has the namespace's ports a second time. */
export function namespaceBucket(namespace: string): string {
  return `/${namespace}`;
}

export function indexClaim(index: ClaimIndex, claim: Claim, sign: 1 | -1): void {
  const key = JSON.stringify([claim.kind, claim.name, claim.path]);
  const own = claim.kind === "port" ? [namespaceBucket(namespaceNameOf(claim.path))] : [];
  for (const name of [bucketOf(claim), ...own]) {
    const bucket = index.get(name) ?? new Map<string, number>();
    const count = (bucket.get(key) ?? 0) + sign;
    if (count > 0) bucket.set(key, count);
    else bucket.delete(key);
    if (bucket.size > 0) index.set(name, bucket);
    else index.delete(name);
  }
}

export function* claimsInBucket(index: ClaimIndex, bucket: string): Iterable<Claim> {
  for (const key of index.get(bucket)?.keys() ?? []) {
    const [kind, name, path] = JSON.parse(key) as [Claim["kind"], string, string];
    yield { kind, name, path };
  }
}
