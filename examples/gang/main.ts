// Runs the gang scheduler: node main.ts MASTERS PORT. Start it more than once for failover.
import { startFramework } from "tepui/framework";
import { gangs } from "./gang.ts";

const [masters = "127.0.0.1:5050", port = "8090"] = process.argv.slice(2);
const framework = await startFramework(gangs, { masters, api: { port: Number(port) } });
console.log(`gangs: ${framework.url}`);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void framework.stop());
