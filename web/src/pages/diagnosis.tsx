// Why a service or a job is not running. The masters supply the text; the stderr of a crashed task comes from its agent.
import { useEffect, useState } from "react";
import { call, pass, reasonOf } from "../actions/pass.ts";
import { useView } from "../api.ts";
import { usePlace } from "../place.ts";
import { whereabouts } from "../task/where.ts";

interface FailedTask {
  readonly id: string;
  readonly agentId: string;
}

export interface Diagnosis {
  readonly kind: "service" | "job";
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

/** @param name a service's id begins with a slash */
export function Causes({
  name,
  frameworkId,
}: {
  readonly name: string;
  readonly frameworkId: string | null;
}) {
  const { at } = usePlace();
  const { data } = useView<{ diagnoses: readonly Diagnosis[] }>("diagnoses", { search: name, at }, at === "");
  const kind = name.startsWith("/") ? "service" : "job";
  const causes = data?.diagnoses.find((each) => each.kind === kind)?.causes ?? [];
  return causes.map(({ kind: cause, label, text, task }) => (
    <div className="notice diagnosis" key={cause}>
      <strong>{label}:</strong> {text}
      {cause === "crash-loop" && task !== undefined && frameworkId !== null && (
        <Stderr frameworkId={frameworkId} id={task.id} agentId={task.agentId} />
      )}
    </div>
  ));
}

function Stderr({ frameworkId, id, agentId }: FailedTask & { readonly frameworkId: string }) {
  const [text, setText] = useState("");
  useEffect(() => {
    let isCurrent = true;
    void stderrOf(frameworkId, { id, agentId })
      .catch((error: unknown) => `stderr is unavailable: ${reasonOf(error)}`)
      .then((lines) => isCurrent && setText(lines));
    return () => {
      isCurrent = false;
    };
  }, [frameworkId, id, agentId]);
  return text === "" ? null : <pre>{text}</pre>;
}

async function stderrOf(frameworkId: string, task: FailedTask): Promise<string> {
  const query = new URLSearchParams({ framework_id: frameworkId, task_id: task.id });
  const { tasks } = await pass<{ tasks: Parameters<typeof whereabouts>[1][] }>(`leader/tasks?${query}`);
  const { agentId, sandbox } = whereabouts({ frameworkId, ...task }, tasks[0]);
  const read = async (offset: number, length: number) => {
    const request = { path: `${sandbox}/stderr`, offset, length };
    type Response = { read_file: { size: number; data?: string } };
    return (await call<Response>(`agents/${agentId}`, "READ_FILE", request)).read_file;
  };
  const { size } = await read(0, 0);
  const { data: base64 = "" } = await read(Math.max(0, size - STDERR_BYTES_MAX), STDERR_BYTES_MAX);
  const data = new TextDecoder().decode(Uint8Array.from(atob(base64), (char) => char.charCodeAt(0)));
  return data.trimEnd().split("\n").slice(-STDERR_LINES_MAX).join("\n");
}
