// Streams a task's stdout or stderr.
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { FileView } from "./file-view.tsx";
import { listFiles } from "./sandbox-api.ts";
import type { TaskLocation } from "./task-location.ts";

const STREAMS = ["stdout", "stderr"] as const;
type Stream = (typeof STREAMS)[number];

interface LogsProps {
  readonly taskLocation: TaskLocation;
  readonly isLive: boolean;
  readonly hasFailed: boolean;
}

export function Logs({ taskLocation: { agentId, sandbox }, isLive, hasFailed }: LogsProps) {
  const [selected, setSelected] = useState<Stream | null>(null);
  const { data: initial = hasFailed ? "stderr" : "stdout" } = useQuery({
    queryKey: ["initial-stream", agentId, sandbox, hasFailed],
    queryFn: () => findInitialStream(agentId, sandbox, hasFailed),
  });
  const name = selected ?? initial;
  return (
    <FileView key={name} agentId={agentId} path={`${sandbox}/${name}`} name={name} isLive={isLive}>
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
