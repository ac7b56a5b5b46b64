// The thread in which a master answers one what-if request. See request-thread.ts.
import { parentPort, workerData } from "node:worker_threads";
import { whatif } from "./whatif.ts";

const [snapshot, entries, question] = workerData as Parameters<typeof whatif>;
parentPort?.postMessage(await whatif(snapshot, entries, question));
