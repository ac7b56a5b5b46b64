// Starts a master's DNS thread and feeds it the cluster state. A failure of that thread does not affect the master.
import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { Worker } from "node:worker_threads";
import type { NamesContact } from "../contract/agent-protocol.ts";
import { type Address, addressText, ipVersionOf } from "../kernel/address.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { Master } from "../master/types.ts";
import type { Change } from "../names/changes.ts";
import type { NamesSettings } from "../names/server.ts";
import { startNamesFeed } from "./names-feed.ts";
import type { LoggingOptions } from "./pino-tracer.ts";
import { parseAddress } from "./tcp-network.ts";

/** Plain data, because it is cloned into the thread. */
export interface NamesThreadData {
  readonly settings: NamesSettings;
  readonly logging: LoggingOptions;
}

/** The thread's first message. */
export interface ThreadOpening {
  readonly dns: readonly Address[];
}

export type NamesConfig = Omit<NamesSettings, "hosts" | "version" | "allowedHosts">;

const THREAD = new URL("./names-thread.ts", import.meta.url);
/**
 * DNS starts late, so that it does not slow down the master's startup. The other masters respond meanwhile.
 * Milliseconds.
 */
const START_MS = 2_000;
/** The delay before a crashed thread is restarted. Milliseconds. */
const RESTART_MS = 5_000;
/** The name prefix of the agents' bridge interfaces, on which the agent serves DNS. */
const AGENTS_BRIDGES = "tepui-";

export interface RunningNames {
  stop(): Promise<void>;
}

export function startNames(data: NamesThreadData, master: Master, tracer: Tracer): RunningNames {
  let isStopped = false;
  let end: () => Promise<unknown> = async () => undefined;
  const start = (): void => {
    if (isStopped) return;
    end = startThread(data, master, tracer, (reason) => {
      if (isStopped) return;
      tracer.error("dns.thread-exited", { reason });
      setTimeout(start, RESTART_MS).unref();
    });
  };
  const starting = setTimeout(start, START_MS);
  return {
    async stop() {
      isStopped = true;
      clearTimeout(starting);
      await end();
    },
  };
}

/** @returns a function that stops the thread */
function startThread(
  data: NamesThreadData,
  master: Master,
  tracer: Tracer,
  onEnd: (reason: string) => void,
): () => Promise<unknown> {
  const worker = new Worker(THREAD, { workerData: data, name: "names" });
  let taken: () => void = () => undefined;
  let endFeed: () => void = () => undefined;
  const tell = (changes: readonly Change[]): Promise<void> => {
    worker.postMessage(changes);
    return new Promise((resolve) => {
      taken = resolve;
    });
  };
  worker.once("message", ({ dns }: ThreadOpening) => {
    worker.on("message", () => taken());
    endFeed = startNamesFeed(master, tell).stop;
    if (dns.length > 0) tracer.info("dns server started", { dns: dns.map(addressText).join(" ") });
  });
  let reason = "";
  worker.once("error", (error) => {
    reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
  });
  worker.once("exit", (code) => {
    endFeed();
    onEnd(reason || `code ${code}`);
  });
  return () => {
    endFeed();
    return worker.terminate();
  };
}

/**
 * Expands a wildcard address to the individual addresses. A wildcard socket would conflict with the stub resolver that
 * many machines run on loopback, and could respond from a different address than the one that was queried.
 */
export async function addressesToListenOn(host: string): Promise<readonly string[]> {
  if (host !== "0.0.0.0" && host !== "::")
    return [ipVersionOf(host) === null ? (await lookup(host)).address : host];
  return Object.entries(networkInterfaces())
    .filter(([device]) => !device.startsWith(AGENTS_BRIDGES))
    .flatMap(([, addresses = []]) => addresses)
    .filter(({ family, scopeid }) => (host === "::" || family === "IPv4") && !scopeid)
    .map(({ address }) => address);
}

/**
 * The DNS servers that are advertised to agents. It assumes that masters on other machines use the same port. Of
 * several masters on one machine, only this one is listed.
 */
export function namesContact({ domain, port }: NamesConfig, master: Master, ownHost: string): NamesContact {
  const hosts = master
    .members()
    .flatMap(({ apiAddress }) => (apiAddress === "" ? [] : [parseAddress(apiAddress).host]));
  const servers = [...new Set([ownHost, ...hosts])].map((host) => addressText({ host, port }));
  return { domain, servers };
}
