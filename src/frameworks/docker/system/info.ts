// GET /version and GET /info. The "host" that they describe is the whole cluster.
import { arch, machine, release } from "node:os";
import type { Call, Reply } from "../http/route.ts";
import { API_VERSION, API_VERSION_MIN } from "../http/versions.ts";

export interface ServerFacts {
  /** Tepui's version. */
  readonly version: string;
  readonly hostname: string;
}

/** The Docker release of this API version. Clients compare it to decide which features they may use. */
const DOCKER_VERSION = "26.1.0";
const MIB = 1024 * 1024;

export function version(facts: ServerFacts): Reply {
  const details = {
    ApiVersion: API_VERSION,
    MinAPIVersion: API_VERSION_MIN,
    Os: "linux",
    Arch: arch() === "x64" ? "amd64" : arch(),
    KernelVersion: release(),
    GitCommit: "",
    GoVersion: "",
  };
  const body = {
    Platform: { Name: "Tepui" },
    Components: [
      { Name: "Engine", Version: DOCKER_VERSION, Details: { ...details, Experimental: "false" } },
      { Name: "Tepui", Version: facts.version, Details: {} },
    ],
    Version: DOCKER_VERSION,
    ...details,
  };
  return { status: 200, body };
}

export async function info(facts: ServerFacts, { engine, caller }: Call): Promise<Reply> {
  const agents = (await engine.agents.list()).filter(({ isActive }) => isActive);
  const body = {
    ID: engine.frameworkId() ?? "",
    NCPU: Math.ceil(agents.reduce((sum, { cpus }) => sum + cpus, 0)),
    MemTotal: Math.round(agents.reduce((sum, { memoryMb }) => sum + memoryMb, 0) * MIB),
    Name: facts.hostname,
    Architecture: machine(),
    OSType: "linux",
    Labels: [caller.namespace],
  };
  return { status: 200, body };
}
