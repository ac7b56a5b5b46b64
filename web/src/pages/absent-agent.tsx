// Says since when an agent is absent, and what to do about it.
import type { AgentDetail } from "../../../src/history/views/agents.ts";
import { useHistoryQuery } from "../api/history.ts";
import { formatDateTime } from "../format.ts";

export function AbsentAgent({ agent, since }: { readonly agent: AgentDetail; readonly since: number }) {
  const { id, state } = agent;
  const isUnreachable = state === "unreachable";
  return (
    <div className="notice" role="status">
      {isUnreachable ? <LastContact id={id} unreachableSince={since} /> : <ContactLost at={since} />}{" "}
      {isUnreachable
        ? `They declared it unreachable on ${formatDateTime(since)}. Its tasks may still run.`
        : "They wait for it to reconnect."}
      <p>
        Check the machine and its network, and run <code>tepui doctor</code> on it.
        {isUnreachable && (
          <>
            {" "}
            If the machine is off for good, run <code>tepui agents mark-gone {id}</code>.
          </>
        )}
      </p>
    </div>
  );
}

/** The state of an unreachable agent no longer has the time of its disconnection, but the state before it does. */
function LastContact({ id, unreachableSince }: { readonly id: string; readonly unreachableSince: number }) {
  const at = new Date(unreachableSince - 1).toISOString();
  const before = useHistoryQuery(`agents/${encodeURIComponent(id)}`, { at }, false).data;
  if (before?.absentSince === undefined) return "The masters have lost contact with this agent.";
  return <ContactLost at={before.absentSince} />;
}

function ContactLost({ at }: { readonly at: number }) {
  return (
    <>
      The masters lost contact with this agent on <time>{formatDateTime(at)}</time>.
    </>
  );
}
