// A namespace's use of the limits that the cluster state accounts for.
import type { NamespaceUsage } from "../../access/maxima.ts";
import type { ClusterState } from "../model.ts";
import { CHARACTERS_PER_MB, largestCharge } from "./store-usage.ts";

export function usageOf(state: ClusterState, namespace: string): NamespaceUsage {
  return {
    store: Math.ceil((largestCharge(state.stores, namespace) / CHARACTERS_PER_MB) * 100) / 100,
  };
}
