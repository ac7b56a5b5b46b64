// The schemas of the records that the core writes.

import { skips } from "../../runtime/records/causes.ts";
import { type RecordTypes, recordType } from "../../runtime/records/codec.ts";
import {
  boolean,
  code,
  constant,
  type Exact,
  flag,
  list,
  nullable,
  number,
  record,
  string,
  stringMap,
  strings,
} from "../../runtime/records/schemas.ts";
import type { Home, Leftover, Stop, Task, Tracked } from "../core/model.ts";
import type { Endpoint, Health, PublishedPort, Run, Subnet } from "../model.ts";
import { containerDefinition } from "./container-definition.ts";

export type StoredDefinition = Pick<Tracked, "definition" | "endpoints">;
export type StoredState = Omit<Tracked, keyof StoredDefinition>;

export const subnet: Exact<Subnet> = record(
  { cidr: string, gateway: string },
  { range: string, auxiliary: stringMap },
);

export const publishedPort: Exact<PublishedPort> = record(
  { containerPort: number, protocol: constant("tcp", "udp"), hostIp: string, hostPort: number },
  { lastHostPort: number },
);

const endpoint = record<Endpoint>(
  {
    networkId: string,
    name: string,
    taskNetwork: string,
    settings: record(
      {},
      {
        Aliases: nullable(strings),
        Links: nullable(strings),
        IPAMConfig: record({}, { IPv4Address: string }),
      },
    ),
  },
  { links: strings, isInternal: flag, subnet, address: string },
);

const home = record<Home>({ agentId: string, hostname: string, address: string }, { agentName: string });

const stop = record<Stop>(
  { cause: constant("stop", "kill", "restart"), signal: number, killAt: number, graceSeconds: number },
  {},
);

const task = record<Task>(
  { id: string, phase: constant("layer-only", "launching", "running") },
  { isFirst: flag, isUnreachable: flag, isStoppedByUser: flag, stop },
);

const run = record<Run>(
  { taskId: string, agentId: string, agentAddress: string },
  { frameworkId: string, containerId: string, ipAddress: string, pid: number },
);

const health = record<Health>(
  {
    status: constant("starting", "healthy", "unhealthy"),
    failingStreak: number,
    log: list(record({ start: number, end: number, exitCode: number, output: string }, {})),
  },
  {},
);

const state = record<StoredState>(
  {
    id: string,
    namespace: string,
    name: string,
    createdAt: number,
    createdBy: nullable(string),
    status: constant("created", "running", "paused", "restarting", "removing", "exited", "dead"),
    exitCode: number,
    error: string,
    isOomKilled: boolean,
    restartCount: number,
    ports: list(publishedPort),
    runs: list(run),
    launches: number,
  },
  {
    skewMs: number,
    goal: constant("layer", "start", "restart"),
    startedAt: number,
    finishedAt: number,
    health,
    layerAgentId: string,
    home,
    formerHome: home,
    task,
    restartDelayMs: number,
    restartAt: number,
    oomKills: number,
    hasFailed: flag,
    cause: code(),
    skips,
  },
);

export const CONTAINER_RECORDS: RecordTypes<{
  framework: string;
  container: StoredDefinition;
  "container-state": StoredState;
  "removed-container": Leftover;
}> = {
  framework: recordType(string),
  container: recordType(record({ definition: containerDefinition, endpoints: list(endpoint) }, {})),
  "container-state": recordType(state),
  "removed-container": recordType(record({ id: string, agentId: string }, { layer: string, taskId: string })),
};
