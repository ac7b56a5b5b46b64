// The other side of thread.ts.
import { parentPort, workerData } from "node:worker_threads";
import { Unknowns } from "../unknowns.ts";
import { simulate, UNCHANGED } from "./simulation.ts";
import type { BaselineMessage } from "./thread.ts";

const post = (message: BaselineMessage) => parentPort?.postMessage(message);
const unknowns = new Unknowns();
const observation = await simulate(workerData, unknowns, UNCHANGED, async (share) => post(share));
post({ observation, unknowns: unknowns.list() });
