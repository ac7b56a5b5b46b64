// Explains why a service or job is not running. The master supplies the text; a crashed task's stderr comes from its agent.
import { useQuery } from "@tanstack/react-query";
import { useView } from "../api/history.ts";
import { readFile } from "../task/sandbox-api.ts";
import { fetchTaskLocation } from "../task/task-location.ts";

interface FailedTask {
  readonly id: string;
  readonly agentId: string;
}

export interface Diagnosis {
  readonly kind: "service" | "job" | "container";
  readonly summary: string;
  readonly causes: readonly {
    readonly kind: string;
    readonly label: string;
    readonly text: string;
    readonly task?: FailedTask;
  }[];
}

const STDERR_BYTES_MAX = 2_048;
const STDERR_LINES_MAX = 5;

/** Matches the CLI's text output. The API keeps the label "health check" for compatibility. */
export function displayLabel(kind: string, label: string): string {
  return kind === "health-check" ? "unhealthy" : label;
}

/** @param name a job ID, or a service ID, which starts with a slash */
export function DiagnosisNotices({
  name,
  frameworkId,
}: {
  readonly name: string;
  readonly frameworkId: string | null;
}) {
  const { data } = useView<{ diagnoses: readonly Diagnosis[] }>("diagnoses", { search: name });
  const kind = name.startsWith("/") ? "service" : "job";
  const causes = data?.diagnoses.find((diagnosis) => diagnosis.kind === kind)?.causes ?? [];
  return causes.map(({ kind: cause, label, text, task }) => (
    <div className="notice diagnosis" key={cause}>
      <strong>{displayLabel(cause, label)}:</strong> {text}
      {cause === "crash-loop" && task !== undefined && frameworkId !== null && (
        <StderrTail frameworkId={frameworkId} id={task.id} agentId={task.agentId} />
      )}
    </div>
  ));
}

function StderrTail({ frameworkId, id, agentId }: FailedTask & { readonly frameworkId: string }) {
  const { data, error } = useQuery({
    queryKey: ["stderr-tail", frameworkId, id, agentId],
    queryFn: () => fetchStderrTail(frameworkId, { id, agentId }),
  });
  const text = error === null ? data : `stderr is unavailable: ${error.message}`;
  return text ? <pre>{text}</pre> : null;
}

async function fetchStderrTail(frameworkId: string, task: FailedTask): Promise<string> {
  const { agentId, sandbox } = await fetchTaskLocation({ frameworkId, ...task });
  const path = `${sandbox}/stderr`;
  const { size } = await readFile(agentId, path, 0, 0);
  const { bytes } = await readFile(agentId, path, Math.max(0, size - STDERR_BYTES_MAX), STDERR_BYTES_MAX);
  return new TextDecoder().decode(bytes).trimEnd().split("\n").slice(-STDERR_LINES_MAX).join("\n");
}
