// Streams a task's stdout or stderr.
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useView } from "../api/history.ts";
import { formatDateTime } from "../format.ts";
import { timeOf } from "../logs/workload-tasks.ts";
import { FileView } from "./file-view.tsx";
import { listFiles, outputSizesAt } from "./sandbox-api.ts";
import type { TaskLocation } from "./task-location.ts";

const STREAMS = ["stdout", "stderr"] as const;
type Stream = (typeof STREAMS)[number];

interface LogsProps {
  readonly taskLocation: TaskLocation;
  readonly isLive: boolean;
  readonly hasFailed: boolean;
  /** Where the output ends, if not at the end of the files. */
  readonly sizes?: Readonly<Record<Stream, number>> | undefined;
}

/** The output up to a past point in time. */
export function PastLogs({ at, ...props }: LogsProps & { readonly at: string }) {
  const { agentId, sandbox } = props.taskLocation;
  // `at` may be a log index.
  const { data: overview } = useView("overview");
  const until = Math.floor(timeOf(at) ?? overview?.time ?? 0);
  const { data: sizes, isPending } = useQuery({
    queryKey: ["output-sizes", agentId, sandbox, until],
    queryFn: () => outputSizesAt(agentId, sandbox, until),
    enabled: until > 0,
    placeholderData: keepPreviousData,
  });
  if (isPending) return <p className="empty">Loading…</p>;
  return (
    <>
      <p className="muted">
        {sizes === undefined
          ? "The agent reports no times for this output. Showing its current contents."
          : `Output until ${formatDateTime(until)}`}
      </p>
      <Logs {...props} sizes={sizes} />
    </>
  );
}

export function Logs({ taskLocation: { agentId, sandbox }, isLive, hasFailed, sizes }: LogsProps) {
  const [selected, setSelected] = useState<Stream | null>(null);
  const { data: initial = hasFailed ? "stderr" : "stdout" } = useQuery({
    queryKey: ["initial-stream", agentId, sandbox, hasFailed],
    queryFn: () => findInitialStream(agentId, sandbox, hasFailed),
  });
  const name = selected ?? initial;
  return (
    <FileView
      key={name}
      agentId={agentId}
      path={`${sandbox}/${name}`}
      name={name}
      isLive={isLive}
      sizeMax={sizes?.[name]}
    >
      <fieldset className="button-group">
        <legend className="visually-hidden">Log stream</legend>
        {STREAMS.map((stream) => (
          <button
            type="button"
            key={stream}
            aria-pressed={stream === name}
            onClick={() => setSelected(stream)}
          >
            {stream}
          </button>
        ))}
      </fieldset>
    </FileView>
  );
}

/** Returns stderr if the task has written to it, and has either failed or written nothing else. */
async function findInitialStream(agentId: string, sandbox: string, hasFailed: boolean): Promise<Stream> {
  const files = await listFiles(agentId, sandbox);
  const sizeOf = (stream: Stream) => files.find(({ name }) => name === stream)?.size ?? 0;
  return (hasFailed || sizeOf("stdout") === 0) && sizeOf("stderr") > 0 ? "stderr" : "stdout";
}
