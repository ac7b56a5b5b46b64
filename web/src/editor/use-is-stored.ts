// Finds out whether an Apply has taken effect although its response was lost. A browser may also repeat such a request by
// itself, which then conflicts with the first one.
import { useQuery } from "@tanstack/react-query";
import { type DefinitionRequest, fetchDefinition, previewDefinition } from "./api.ts";
import type { Kind } from "./links.tsx";
import { hasChanges } from "./review-panel.tsx";

const RECHECK_MS = 2_000;

/** @param request null to check nothing @returns whether the service or job already has its definition */
export function useIsStored(kind: Kind, id: string, request: DefinitionRequest | null): boolean {
  const { data } = useQuery({
    queryKey: ["is-stored", kind, id, request],
    async queryFn() {
      const { revision } = await fetchDefinition(kind, id);
      return request !== null && !hasChanges(await previewDefinition(kind, { ...request, revision }));
    },
    enabled: request !== null,
    refetchInterval: ({ state }) => state.data !== true && RECHECK_MS,
  });
  return data === true;
}
