// `tepui maintenance`: schedules, lists and ends the maintenance windows of hosts.

import { Command } from "commander";
import type { MachineID, MaintenanceClusterStatus, MaintenanceSchedule } from "../../../contract/types.ts";
import { formatInZone } from "../../../host/log-position/typed-time.ts";
import { localTimeZone } from "../../../host/node/time-zone.ts";
import { isMachineOf, machineKey } from "../../../state/machines.ts";
import { callLeader, clusterTarget, queryLeader, sendToLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { FUTURE_TIME_FORMATS, parseFutureTime } from "../../flags/future-time.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { parseTimeLimit } from "../../flags/time-limit-flags.ts";
import { printList } from "../../output/table.ts";
import { printNotice } from "../../output/terminal.ts";
import { addShow } from "../show.ts";

const HOSTS = ["<host...>", "hostname or IP address; a window applies to all agents of the host"] as const;
const EFFECT =
  "services that can move leave these hosts now, and avoid them until you run tepui maintenance end";

type ScheduleFlags = FlagsOf<typeof scheduleSettings>;

interface Window extends MachineID {
  readonly state: "scheduled" | "active" | "expired" | "down";
  readonly startMs: number;
  readonly endMs: number | null;
}

const scheduleSettings = [
  {
    flags: "--start <time>",
    description: `when the window begins: ${FUTURE_TIME_FORMATS}; required`,
    parse: (text: string) => parseFutureTime(text, Date.now(), localTimeZone()),
  },
  {
    flags: "--duration <time>",
    description: "length of the window, such as 2h; by default, it lasts until you end it",
    parse: parseTimeLimit,
  },
  {
    flags: "--drain <time>",
    description:
      "drain the hosts this long before the window, such as 30m; batch tasks get half of that time",
    parse: parseTimeLimit,
  },
  { flags: "--keep-volumes", description: "with --drain: leave the volumes on the hosts, as for a reboot" },
  { flags: "--stop-containers", description: "with --drain: stop the Docker containers that cannot move" },
  ...operatorSettings,
] as const satisfies readonly Setting[];

export function maintenanceCommand(): Command {
  const group = new Command("maintenance").description("schedule, list and end maintenance windows");
  const add = (name: string, description: string, settings: readonly Setting[] = operatorSettings) =>
    withSettings(group.command(name).description(description), settings);
  add("list", "list the hosts that have a maintenance window").action(list);
  addShow(group, operatorSettings, {
    noun: "maintenance window",
    description: "show the maintenance window of a host",
    argument: ["<host>", "hostname or IP address"],
    fetch: fetchWindows,
    namesOf: ({ hostname = "", ip = "" }) => [hostname.toLowerCase(), ip],
    resolve: (host) => host.toLowerCase(),
    advice: () => "use the IP address",
    fieldsOf: ({ startMs, endMs, ...rest }) => ({ ...rest, start: time(startMs), end: time(endMs) }),
  });
  add("schedule", "set or replace the maintenance window of hosts", scheduleSettings)
    .argument(...HOSTS)
    .action(schedule);
  add("end", "end or cancel the maintenance of hosts")
    .argument(...HOSTS)
    .action(end);
  return group;
}

function time(ms: number | null): string {
  return ms === null ? "-" : formatInZone(ms, localTimeZone());
}

async function schedule(hosts: readonly string[], flags: ScheduleFlags): Promise<void> {
  const { start, duration, drain, keepVolumes, stopContainers } = flags;
  if (start === undefined) throw new Error(`--start is required: ${FUTURE_TIME_FORMATS}`);
  if (drain === undefined && (keepVolumes || stopContainers))
    throw new Error("--keep-volumes and --stop-containers need --drain");
  const body = {
    hosts,
    startMs: start,
    ...(duration && { durationMs: duration * 1_000 }),
    ...(drain !== undefined && { drain: { leadMs: drain * 1_000, keepVolumes, stopContainers } }),
  };
  await callLeader(clusterTarget(flags), "PUT /tepui/v1/maintenance", { body });
  await list(flags);
  printNotice(EFFECT);
  if (drain !== undefined)
    printNotice(
      `the drain begins at ${time(Math.max(Date.now(), start - drain * 1_000))}, and tepui maintenance end reactivates the agents`,
    );
}

/** A machine that is down leaves the schedule through `/machine/up`, which has a permission of its own. */
async function end(hosts: readonly string[], flags: OperatorFlags): Promise<void> {
  const down = (await fetchDown(flags)).filter((id) => hosts.some((host) => isMachineOf(host, id)));
  const others = hosts.filter((host) => !down.some((id) => isMachineOf(host, id)));
  if (others.length > 0)
    await callLeader(clusterTarget(flags), "DELETE /tepui/v1/maintenance", { query: { host: others } });
  if (down.length > 0) await sendToLeader(clusterTarget(flags), "POST", "/machine/up", down);
  printNotice(`ended the maintenance of ${hosts.join(", ")}`);
  await list(flags);
}

async function list(flags: OperatorFlags): Promise<void> {
  printList(flags, await fetchWindows(flags), "No maintenance is scheduled.", {
    HOST: ({ hostname = "-" }) => hostname,
    IP: ({ ip = "-" }) => ip,
    STATE: ({ state }) => state,
    START: ({ startMs }) => time(startMs),
    END: ({ endMs }) => time(endMs),
  });
}

async function fetchWindows(flags: OperatorFlags): Promise<readonly Window[]> {
  const { windows = [] } = (await queryLeader(
    "/maintenance/schedule",
    clusterTarget(flags),
  )) as MaintenanceSchedule;
  const down = new Set((await fetchDown(flags)).map(machineKey));
  const toMs = (nanoseconds: bigint) => Math.round(Number(nanoseconds) / 1e6);
  return windows.flatMap(({ machine_ids = [], unavailability: { start, duration } }) => {
    const startMs = toMs(start.nanoseconds);
    const endMs = duration === undefined ? null : startMs + toMs(duration.nanoseconds);
    const phase =
      Date.now() < startMs ? "scheduled" : Date.now() < (endMs ?? Infinity) ? "active" : "expired";
    return machine_ids.map(
      (id): Window => ({ ...id, state: down.has(machineKey(id)) ? "down" : phase, startMs, endMs }),
    );
  });
}

async function fetchDown(flags: OperatorFlags): Promise<readonly MachineID[]> {
  const status = (await queryLeader("/maintenance/status", clusterTarget(flags))) as MaintenanceClusterStatus;
  return status.down_machines ?? [];
}
