// Runs nft and ip on a node's host, and repeats that when another program may have undone it.
import { execFile, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { nftMonitorCommand } from "../../../nftables/monitor.ts";
import { HOST_REPAIR_INTERVAL_MS } from "./limits.ts";

/** The table of `setUpServiceRange`, which each of its repairs deletes. */
export const SERVICE_TABLE = "ip tepui-kubernetes";

/** Rejects with the command's error output. nft 0.9.8 can read from a pipe, but not from the socket that Node passes. */
export function runWithInput(command: string, input: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const options = { env: { ...process.env, LC_ALL: "C" } };
    const child = execFile("sh", ["-c", `cat | ${command}`], options, (error, _stdout, stderr) =>
      error === null ? resolve() : reject(new Error(stderr.trim() || `${command} was interrupted`)),
    );
    child.stdin?.on("error", () => undefined).end(input);
  });
}

/** Calls `repair` periodically, and when an nftables table is deleted, as in a firewall reload, until the process exits. */
export function keepRepaired(repair: (deletedTable?: string) => void): void {
  setInterval(repair, HOST_REPAIR_INTERVAL_MS).unref();
  const argv = ["--pdeathsig", "KILL", ...nftMonitorCommand("tables")];
  const monitor = spawn("setpriv", argv, { stdio: ["ignore", "pipe", "ignore"] });
  monitor.on("error", () => undefined).unref();
  createInterface({ input: (monitor.stdout as Socket).unref() }).on("line", (line) => {
    const table = /^delete table (\S+ \S+)/.exec(line)?.[1];
    if (table !== undefined && table !== SERVICE_TABLE) repair(table);
  });
}
