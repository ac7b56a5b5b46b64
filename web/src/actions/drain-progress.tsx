// The step of an agent's drain, and what it waits for.

import { useQuery } from "@tanstack/react-query";
import { namesOf, waitText } from "../../../src/kernel/agents/drain-run.ts";
import { shownName } from "../../../src/kernel/agents/name.ts";
import { callLeader } from "../api/routes.ts";

const REFRESH_MS = 2_000;

/** Asks the leader, because a wait is not in the log. A failed drain has reactivated its agent. */
export function DrainProgress({
  id,
  isDeactivated,
}: {
  readonly id: string;
  readonly isDeactivated: boolean;
}) {
  const { data } = useQuery({
    queryKey: ["drain", id, isDeactivated],
    queryFn: () => callLeader("GET /tepui/v1/drains", { query: { agent: id } }),
    refetchInterval: ({ state }) =>
      isDeactivated && state.data?.drains[0]?.step !== "drained" ? REFRESH_MS : false,
    retry: false,
  });
  const [drain] = data?.drains ?? [];
  if (drain === undefined || drain.step === "drained") return null;
  if (drain.failure !== undefined)
    return <p className="notice">The last drain failed: {drain.failure.join(" ")}</p>;
  const moved = drain.moves.filter(({ phase }) => phase === "done");
  return (
    <p className="notice">
      The drain {drain.waitsFor === undefined ? "is in progress" : `waits for ${waitText(drain.waitsFor)}`}.
      {moved.map((move) => ` It has moved ${namesOf(move)} to ${shownName(move)}.`)}
    </p>
  );
}
