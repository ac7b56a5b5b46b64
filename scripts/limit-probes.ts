// Probes for the limits that a client can reach. Each sends a request of a given size to a running cluster.
import { request } from "node:http";
import { type TaskInfo, type TaskRequest, taskInfo } from "../src/frameworks/sdk/index.ts";
import { eventually } from "../test/support/cluster.ts";
import type { ManualScheduler } from "../test/support/manual-scheduler.ts";

export interface Target {
  /** `host:port` of the leading master. `agent` is the address of an agent with at least one CPU. */
  readonly master: string;
  readonly agent: string;
  /** A subscribed scheduler that receives offers for that agent. */
  readonly scheduler: ManualScheduler;
}

export interface Probe {
  /** The directory of the limit's limits.ts, relative to src. */
  readonly module: string;
  readonly name: string;
  /** Text that identifies the rejection. Default: the limit's name in parentheses. */
  readonly rejectionText?: string;
  /** Distance from the limit at which to probe, if the request size cannot be controlled exactly. */
  readonly margin?: number;
  /** Sends a request of the given size and returns the response as text. */
  send(target: Target, amount: number): Promise<string>;
}

type Command = NonNullable<TaskInfo["command"]>;

const JSON_TYPE = { "Content-Type": "application/json" };
const VERSION_CALL = '{"type":"GET_VERSION"}';
const NO_OFFER = {
  id: { value: "none" },
  agent_id: { value: "none" },
  framework_id: { value: "none" },
  hostname: "none",
};
const SMALL_TASK: TaskRequest = { id: "", cpus: 0.1, mem: 32, command: "true" };

export const probes: readonly Probe[] = [
  {
    module: "api",
    name: "REQUEST_BODY_BYTES_MAX",
    send: ({ master }, bytes) => post(master, "/api/v1", VERSION_CALL.padEnd(bytes)),
  },
  {
    module: "contract",
    name: "REQUEST_HEAD_BYTES_MAX",
    margin: 1_024,
    send: ({ master }, bytes) => send(master, "/version", { "X-Fill": "x".repeat(bytes) }, null),
  },
  {
    module: "api",
    name: "MEMBERS_BODY_BYTES_MAX",
    send: ({ master }, bytes) => post(master, "/tepui/v1/members", "{}".padEnd(bytes)),
  },
  {
    module: "api",
    name: "COMMAND_BYTES_MAX",
    margin: 4_096,
    send: ({ scheduler }, bytes) => acceptUnknownOffer(scheduler, { value: "x".repeat(bytes) }),
  },
  {
    module: "contract",
    name: "ROLE_CHARACTERS_MAX",
    send: (target, count) => updateWeights(target, ["r".repeat(count)]),
  },
  {
    module: "contract",
    name: "ROLE_LEVELS_MAX",
    send: (target, count) => updateWeights(target, [Array(count).fill("r").join("/")]),
  },
  {
    module: "api",
    name: "WEIGHTS_PER_CALL_MAX",
    send: (target, count) => updateWeights(target, roles(count)),
  },
  {
    module: "api",
    name: "QUOTAS_PER_CALL_MAX",
    send: (target, count) => updateQuotas(target, roles(count), ["cpus"]),
  },
  {
    module: "api",
    name: "QUOTA_AMOUNTS_MAX",
    send: (target, count) => updateQuotas(target, ["r0"], roles(count)),
  },
  {
    module: "state",
    name: "MACHINES_MAX",
    send: ({ master }, count) => {
      const machine_ids = roles(count).map((hostname) => ({ hostname }));
      const windows = [{ machine_ids, unavailability: { start: { nanoseconds: 4e18 } } }];
      return post(master, "/maintenance/schedule", JSON.stringify({ windows }));
    },
  },
  {
    module: "state",
    name: "STORE_VALUE_CHARACTERS_MAX",
    send: (target, characters) => putKeys(target, { k: "x".repeat(characters) }),
  },
  {
    module: "state",
    name: "STORE_CHANGE_CHARACTERS_MAX",
    // Three bytes per character, which must still fit in a log entry.
    send: (target, characters) => {
      const half = "あ".repeat(characters / 2 - 1);
      return putKeys(target, { a: half, b: half.padEnd(characters - half.length - 2, "い") });
    },
  },
  {
    module: "state",
    name: "STORE_KEYS_PER_CHANGE_MAX",
    send: (target, count) => putKeys(target, Object.fromEntries(roles(count).map((key) => [key, ""]))),
  },
  {
    module: "contract",
    name: "JSON_DEPTH_MAX",
    send: ({ master }, depth) => post(master, "/api/v1", `${"[".repeat(depth)}${"]".repeat(depth)}`),
  },
  {
    module: "api",
    name: "ID_BYTES_MAX",
    rejectionText: "ID must not be greater than",
    send: ({ scheduler }, bytes) =>
      launch(scheduler, `${"é".repeat(bytes / 2)}${"x".repeat(bytes % 2)}`, { command: { value: "true" } }),
  },
  {
    module: "agents/runtimes",
    name: "MAX_ARGUMENT_BYTES",
    send: ({ scheduler }, bytes) => {
      const command = { shell: false, value: "/bin/true", arguments: ["true", "x".repeat(bytes)] };
      return launch(scheduler, `argument-${bytes}`, { command });
    },
  },
  {
    module: "agents/runtimes",
    name: "MAX_COMMAND_BYTES",
    margin: 4_096,
    send: ({ scheduler }, bytes) =>
      launch(scheduler, `command-${bytes}`, { command: { value: "true".padEnd(bytes) } }),
  },
  {
    module: "allocator",
    name: "RESOURCES_COUNT_MAX",
    send: ({ scheduler }, count) => {
      const resources = roles(count).map((name) => ({ name, type: "SCALAR", scalar: { value: 1 } }) as const);
      return launch(scheduler, `resources-${count}`, { resources });
    },
  },
  {
    module: "allocator",
    name: "RANGES_COUNT_MAX",
    send: ({ scheduler }, count) => {
      const range = Array.from({ length: count }, (_, i) => ({ begin: 2 * i, end: 2 * i }));
      const resources = [{ name: "ports", type: "RANGES", ranges: { range } }] as const;
      return launch(scheduler, `ranges-${count}`, { resources });
    },
  },
  {
    module: "state",
    name: "OFFERS_PER_CALL_MAX",
    send: async ({ scheduler }, count) => {
      const offers = roles(count).map((id) => ({ ...NO_OFFER, id: { value: id } }));
      const task = taskInfo(`offers-${count}`, SMALL_TASK, NO_OFFER);
      await scheduler.framework.accept(offers, [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
      return firstStatus(scheduler, task.task_id.value);
    },
  },
  {
    module: "state",
    name: "QUOTAS_MAX",
    send: async (target, count) => {
      const names = roles(count);
      const first = await updateQuotas(target, names.slice(0, 1_000), ["cpus"]);
      return names.length > 1_000 ? updateQuotas(target, names.slice(1_000), ["cpus"]) : first;
    },
  },
  {
    module: "agents",
    name: "REQUEST_BYTES_MAX",
    send: ({ agent }, bytes) => post(agent, "/api/v1", VERSION_CALL.padEnd(bytes)),
  },
];

function roles(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `r${i}`);
}

function putKeys({ master }: Target, put: Readonly<Record<string, string>>): Promise<string> {
  return post(master, "/tepui/v1/stores/limits", JSON.stringify({ put }));
}

function updateWeights({ master }: Target, names: readonly string[]): Promise<string> {
  const weight_infos = names.map((role) => ({ role, weight: 1 }));
  return post(
    master,
    "/api/v1",
    JSON.stringify({ type: "UPDATE_WEIGHTS", update_weights: { weight_infos } }),
  );
}

function updateQuotas(
  { master }: Target,
  names: readonly string[],
  amounts: readonly string[],
): Promise<string> {
  const limits = Object.fromEntries(amounts.map((name) => [name, { value: 1 }]));
  const quota_configs = names.map((role) => ({ role, limits }));
  return post(master, "/api/v1", JSON.stringify({ type: "UPDATE_QUOTA", update_quota: { quota_configs } }));
}

/** Launches on a nonexistent offer, to get the master's response to the call itself. */
async function acceptUnknownOffer({ framework }: ManualScheduler, command: Command): Promise<string> {
  const task = { ...taskInfo("none", SMALL_TASK, NO_OFFER), command };
  const accepted = framework.accept([NO_OFFER], [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
  return accepted.then(() => "accepted", String);
}

/** Returns the task's first status other than TASK_STARTING. */
async function launch(scheduler: ManualScheduler, id: string, info: Partial<TaskInfo>): Promise<string> {
  await scheduler.launch({ ...SMALL_TASK, id }, { info });
  return firstStatus(scheduler, id);
}

function firstStatus(scheduler: ManualScheduler, id: string): Promise<string> {
  return eventually(`a status of ${id.slice(0, 30)}`, () => {
    const status = scheduler.statuses.get(id)?.find(({ state }) => state !== "TASK_STARTING");
    return status === undefined ? undefined : `${status.state} ${status.message ?? ""}`;
  });
}

function post(address: string, path: string, body: string): Promise<string> {
  return send(address, path, JSON_TYPE, body);
}

function send(
  address: string,
  path: string,
  headers: Readonly<Record<string, string>>,
  body: string | null,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const method = body === null ? "GET" : "POST";
    const sent = request(`http://${address}${path}`, { method, headers, agent: false }, (response) => {
      let text = `${response.statusCode} `;
      response.setEncoding("utf8").on("data", (piece: string) => {
        text += piece;
      });
      response.on("end", () => resolve(text)).on("error", reject);
    });
    sent.on("error", reject).end(body ?? undefined);
  });
}
