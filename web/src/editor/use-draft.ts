// The text that the user is editing. It outlives the editor, so that a look at another page loses nothing. It stays out of
// the browser's storage, because environment values can be confidential.
import { useEffect, useState } from "react";
import { queryClient } from "../api/query-client.ts";
import type { StoredDefinition } from "./api.ts";
import { toYaml } from "./to-yaml.ts";
import type { Subject } from "./use-review.ts";

interface Draft {
  readonly text: string;
  /** The definition that the text is a change of. */
  readonly base: StoredDefinition;
}

queryClient.setQueryDefaults(["draft"], { gcTime: Number.POSITIVE_INFINITY });
window.addEventListener("beforeunload", (event) => {
  if (queryClient.getQueriesData({ queryKey: ["draft"] }).length > 0) event.preventDefault();
});

/** @param initial the definition that a new draft has as its text */
export function useDraft({ kind, id, version }: Subject, stored: StoredDefinition, initial: object) {
  const [draft, setDraft] = useState(
    () =>
      queryClient.getQueryData<Draft>(["draft", kind, id, version]) ?? {
        text: toYaml(initial),
        base: stored,
      },
  );
  useEffect(() => {
    const queryKey = ["draft", kind, id, version];
    if (draft.text === toYaml(draft.base.definition)) queryClient.removeQueries({ queryKey });
    else queryClient.setQueryData(queryKey, draft);
  }, [kind, id, version, draft]);
  return {
    ...draft,
    update: (change: Partial<Draft>) => setDraft((current) => ({ ...current, ...change })),
    discard: () => queryClient.removeQueries({ queryKey: ["draft", kind, id, version] }),
  };
}
