// Detects the machine's hostname, address and resources, with the same defaults as a Mesos agent.
import { statfs } from "node:fs/promises";
import { availableParallelism, hostname, totalmem } from "node:os";
import type { Resource } from "../contract/types.ts";
import { defaultAddress } from "./networks/host-interfaces.ts";

const BYTES_PER_MB = 1024 * 1024;
/** Memory reserved for the system, on machines that have at least twice as much. */
const MEM_RESERVE_MB = 1024;
const DISK_RESERVE_MB = 5 * 1024;
/** Used if the file system's size cannot be read. */
const DISK_FALLBACK_MB = 10 * 1024;
const DEFAULT_PORTS = { begin: 31_000, end: 32_000 };

export interface DetectedMachine {
  readonly hostname: string;
  /** Advertised if no address is configured and the route to the masters gives none. */
  readonly ip: string;
  readonly cpus: number;
  readonly memMb: number;
  readonly diskMb: number;
  readonly ports: { readonly begin: number; readonly end: number };
}

/** @param workDir an existing directory on the file system whose space is offered */
export async function detectMachine(workDir: string): Promise<DetectedMachine> {
  return {
    hostname: hostname(),
    ip: await defaultAddress(),
    cpus: availableParallelism(),
    memMb: allocatableBytes() / BYTES_PER_MB,
    diskMb: await diskMb(workDir),
    ports: DEFAULT_PORTS,
  };
}

/** The machine's memory without the reserve for the system. */
export function allocatableBytes(): number {
  return withoutReserve(Math.floor(totalmem() / BYTES_PER_MB), MEM_RESERVE_MB) * BYTES_PER_MB;
}

/** The resources that are advertised when none are configured. */
export function detectedResources(machine: DetectedMachine): readonly Resource[] {
  return [
    scalar("cpus", machine.cpus),
    scalar("mem", machine.memMb),
    scalar("disk", machine.diskMb),
    { name: "ports", type: "RANGES", ranges: { range: [machine.ports] } },
  ];
}

/** Subtracts the reserve, or returns half if the total is less than twice the reserve. */
function withoutReserve(totalMb: number, reserveMb: number): number {
  return totalMb > 2 * reserveMb ? totalMb - reserveMb : Math.floor(totalMb / 2);
}

async function diskMb(dir: string): Promise<number> {
  try {
    const { blocks, bsize } = await statfs(dir);
    return withoutReserve(Math.floor((blocks * bsize) / BYTES_PER_MB), DISK_RESERVE_MB);
  } catch {
    return DISK_FALLBACK_MB;
  }
}

function scalar(name: string, value: number): Resource {
  return { name, type: "SCALAR", scalar: { value } };
}
