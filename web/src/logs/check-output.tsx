// The last output of a task's failing health check, if its agent has any and the user may read the sandbox.
import { useQuery } from "@tanstack/react-query";
import { CHECK_OUTPUT_BYTES_MAX, CHECK_OUTPUT_FILE } from "../../../src/kernel/agents/check-output.ts";
import { listFiles, readFile } from "../task/sandbox-api.ts";
import type { WorkloadTask } from "./workload-tasks.ts";

const REFRESH_MS = 5_000;

export function CheckOutput({ task: { agentId, sandbox, endedAt } }: { readonly task: WorkloadTask }) {
  const { data } = useQuery({
    queryKey: ["check-output", agentId, sandbox],
    async queryFn() {
      // Most checks print nothing, and the browser would log each 404 as an error.
      if (!(await listFiles(agentId, sandbox)).some(({ name }) => name === CHECK_OUTPUT_FILE)) return "";
      const { bytes } = await readFile(agentId, `${sandbox}/${CHECK_OUTPUT_FILE}`, 0, CHECK_OUTPUT_BYTES_MAX);
      return new TextDecoder().decode(bytes).trimEnd();
    },
    refetchInterval: endedAt === null && REFRESH_MS,
    placeholderData: (previous) => previous,
  });
  if (!data) return null;
  return (
    <article className="last-failure" aria-label="Output of the check">
      <h2>Last output of the check</h2>
      <div className="stderr-tail check-output">{data}</div>
    </article>
  );
}
