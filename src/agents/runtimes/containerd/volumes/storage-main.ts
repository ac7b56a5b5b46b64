// The program that StorageProcess runs: performs each job that it receives, and responds.
import { errorMessage } from "../../../../kernel/errors.ts";
import { STORAGE_JOBS } from "./storage-jobs.ts";

process.on("message", ({ name, argument }: { name: keyof typeof STORAGE_JOBS; argument: never }) => {
  STORAGE_JOBS[name](argument).then(
    (value) => process.send?.({ value }),
    (error: unknown) => process.send?.({ error: errorMessage(error) }),
  );
});

// The agent has exited. A normal exit would wait for blocked threads, and leave mount(8) running.
process.on("disconnect", () => process.kill(-process.pid, "SIGKILL"));
