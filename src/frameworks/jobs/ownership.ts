// Which job each record belongs to, for a quarantine.
import { jobName } from "../../kernel/built-in/task-ids.ts";
import type { StoredText } from "../runtime/records/codec.ts";
import { type Ownership, ownersById } from "../runtime/records/quarantine.ts";
import { parseTaskId } from "./core/step.ts";

export function jobsOwnership(entries: readonly StoredText[]): Ownership {
  const jobOfRun = ownersById(entries, "run/", "jobId");
  return {
    ownersOf({ key }) {
      const [kind, id = ""] = key.split("/");
      if (kind === "job" || kind === "progress") return [id];
      const job = kind === "run" || kind === "task" ? jobOfRun.get(id) : undefined;
      return job === undefined ? [] : [job];
    },
    ownerOfTask: (taskId) => jobOfRun.get(parseTaskId(taskId)?.runId ?? ""),
    describe: (id) => `the job ${jobName(id)}`,
  };
}
