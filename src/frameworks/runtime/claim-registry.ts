// The registry of published ports and host names, as the frameworks' pure cores see it.
import type { ClaimRefusal } from "../../kernel/declarations/claims.ts";

export interface WorkloadClaims {
  readonly path: string;
  readonly ports: readonly string[];
  readonly hostNames: readonly string[];
}

export interface ClaimRegistry {
  /** Returns why the masters would refuse the claims. */
  check(claims: readonly WorkloadClaims[]): Promise<ClaimRefusal | undefined>;
  /** Takes the claims until `release`. Returns why the masters refused them. */
  take(claims: readonly WorkloadClaims[]): Promise<ClaimRefusal | undefined>;
  /** Call it when the request has ended. The claims that are in use by then remain. */
  release(claims: readonly WorkloadClaims[]): Promise<void>;
}
