// Shows the leader's check of a drain: which volumes would move, and which would stay.

import { useQuery } from "@tanstack/react-query";
import { BELOW_MINIMUM } from "../../../src/contract/drains/terms.ts";
import type { DrainPreview } from "../../../src/kernel/agents/drain-plan.ts";
import { type DrainRequestBody, namesOf, waitText } from "../../../src/kernel/agents/drain-run.ts";
import { shownName } from "../../../src/kernel/agents/name.ts";
import { errorMessage } from "../api/proxy.ts";
import { callLeader } from "../api/routes.ts";

const RECHECK_MS = 2_000;

export function DrainedVolumes({ request }: { readonly request: DrainRequestBody }) {
  const { data, error } = useQuery({
    queryKey: ["drained-volumes", request],
    // The route responds to a dry run with a preview.
    queryFn: () =>
      callLeader("POST /tepui/v1/drains", { body: { ...request, dryRun: true } }) as Promise<DrainPreview>,
    refetchInterval: ({ state }) => (state.data?.waitsFor === undefined ? false : RECHECK_MS),
    gcTime: 0,
    retry: false,
  });
  if (error !== null) return <p className="error">Cannot check the agent's volumes: {errorMessage(error)}</p>;
  if (data === undefined) return <p className="muted">Looking for volumes on the agent…</p>;
  if (data.waitsFor !== undefined) return <p className="muted">Waiting for {waitText(data.waitsFor)}…</p>;
  const lines = [
    ...data.moves.map((move) => `Would move ${namesOf(move)} to ${shownName(move)}, and restart its tasks.`),
    ...data.stays,
    ...(data.budgets ?? []),
  ];
  return (
    <>
      {lines.length > 0 && (
        <ul>
          {lines.map((line) => (
            <li key={line}>{line}</li>
          ))}
        </ul>
      )}
      {data.refusal === BELOW_MINIMUM && (
        <p className="notice">The drain would be refused, unless you force it.</p>
      )}
      {data.refusal !== undefined && data.refusal !== BELOW_MINIMUM && (
        <p className="notice">
          The drain would be refused, because something on the agent cannot move. Make room on another agent,
          or choose to leave it behind.
        </p>
      )}
    </>
  );
}
