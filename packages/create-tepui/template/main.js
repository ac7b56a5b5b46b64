// npm start: runs a few items on the cluster at TEPUI_MASTERS, or on the local cluster.
import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "./queue.js";

const masters = process.env.TEPUI_MASTERS ?? "127.0.0.1:5050,127.0.0.1:5060,127.0.0.1:5070";
const items = ["one", "two", "three"].map((id) => ({ id, command: `sleep 3; echo ${id}` }));

const queue = new Queue({ masters, name: "queue" }, items);
await queue.start();
while (queue.done.length < items.length) await sleep(100);
console.log("done:", queue.done.join(", "));
await queue.stop({ teardown: true });
