// The thread in which a master answers one what-if request. See host/read-replica/whatif-thread.ts.

import { parentPort, workerData } from "node:worker_threads";
import type { RunWhatif } from "../history/whatif-request.ts";
import { ok } from "../kernel/result.ts";
import { whatifView } from "./report/view.ts";
import { whatif } from "./whatif.ts";

const [{ snapshot, entries }, policies] = workerData as Parameters<RunWhatif>;
const report = await whatif(snapshot, entries, policies);
parentPort?.postMessage(report.ok ? ok(whatifView(report.value)) : report);
