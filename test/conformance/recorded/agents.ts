// Replays the recorded exchanges for deactivating, draining and removing agents, and for machine maintenance. Each step
// leaves the cluster in the state that the next one expects.
import { eventDifferences, responseDifferences } from "./compare.ts";
import { type Differences, send, withFramework } from "./exchanges.ts";
import { type Ids, type Json, type Recording, recordingOf } from "./recordings.ts";
import { shapeDifferences } from "./shape.ts";
import { registeredAgent, sendRequest, type Target, type TestFramework } from "./target.ts";

/** Polling interval while an agent drains. */
const POLL_MS = 50;
const POLLS_MAX = 200;

/** Ignored fields: the recorded agent's configuration, and the resources of a task that may have just terminated. */
const AGENT_SPECIFIC_FIELDS =
  /\.(agent_info|(total|allocated|used)_resources|domain|(un)?reserved_resources|resources|attributes)\b/;

/** The task to launch before each of these steps. The framework acknowledges an update when the test reads it. */
const TASKS: ReadonlyMap<string, string> = new Map([
  ["operator/drain-agent", "t-drained"],
  ["operator/mark-agent-gone", "t-gone"],
]);

export async function drainExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  const found = await withFramework(target, "scheduler/subscribe-rich-agent", async (framework) => {
    const each = new Map<string, Differences>();
    for (const name of names) each.set(name, await step(target, framework, name));
    return each;
  });
  await target.startAgent();
  return found;
}

async function step(target: Target, framework: TestFramework, name: string): Promise<Differences> {
  const recording = recordingOf(name);
  const ids = framework.ids();
  const taskId = TASKS.get(name);
  if (taskId !== undefined) {
    await framework.launch(taskId, "while true; do sleep 1; done");
    await framework.nextStatus("TASK_RUNNING");
  }
  if (/(deactivate|drain)-agent$/.test(name)) await framework.offered();
  if (name === "operator/get-agents-drained") await untilDrained(target, framework);
  const response = await send(target, recording, ids);
  const differences = responseDifferences(recording, response, ids).filter(
    (line) => !AGENT_SPECIFIC_FIELDS.test(line) && !/\.frameworks/.test(line),
  );
  const info = drainInfoIn(response.text);
  const recorded = drainInfoIn(JSON.stringify(recording.response.body ?? {}));
  const drainDifferences = info === recorded ? [] : [`drain_info: ${info} instead of ${recorded}`];
  return [...differences, ...drainDifferences, ...(await eventsOf(framework, recording, ids))];
}

/** Extracts `drain_info` from a JSON response. */
function drainInfoIn(text: string): string | undefined {
  return /"drain_info":\{[^}]*\{[^}]*\}[^}]*\}[^}]*\}/.exec(text)?.[0];
}

async function eventsOf(framework: TestFramework, recording: Recording, ids: Ids): Promise<Differences> {
  const events = [...(recording.scheduler_stream_events ?? []), ...(recording.stream_events ?? [])];
  const differences: string[] = [];
  for (const event of events) {
    const actual = await framework.nextOf(event.type);
    if (event.type === "OFFERS") continue;
    differences.push(...eventDifferences(event, actual, ids));
  }
  return differences;
}

async function untilDrained(target: Target, framework: TestFramework): Promise<void> {
  await framework.nextStatus("TASK_KILLED");
  for (let i = 0; i < POLLS_MAX; i++) {
    const { text } = await send(target, recordingOf("operator/get-agents"), framework.ids());
    if (text.includes('"DRAINED"')) return;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  throw new Error("timed out waiting for the agent to drain");
}

/** The schedule is compared by value, because it must be returned as it was posted. */
export async function maintenanceExchanges(
  target: Target,
  names: readonly string[],
): Promise<ReadonlyMap<string, Differences>> {
  const machine = await machineOfAgent(target);
  return withFramework(target, undefined, async (framework) => {
    const found = new Map<string, Differences>();
    await framework.nextOf("OFFERS");
    let inverseOfferId: string | undefined;
    for (const name of names) {
      const recording = onMachine(recordingOf(name), machine);

      const ids = name.includes("inverse-offers")
        ? { ...framework.ids(), offer: inverseOfferId }
        : framework.ids();
      const response = await send(target, recording, ids);
      const differences = [...responseDifferences(recording, response, framework.ids())];
      const { body } = recording.response;
      if (name.includes("schedule-set") && canonicalJson(body) !== canonicalJson(JSON.parse(response.text))) {
        differences.push(`body: ${response.text}`);
      }
      if (/update-maintenance-schedule(-clear)?$/.test(name)) {
        differences.push(...(await offersAgain(framework, recording)));
      }
      const inverse = inverseOffersIn(recording);
      if (inverse !== undefined) {
        const actual = await framework.nextOf("INVERSE_OFFERS");
        inverseOfferId = actual.inverse_offers.inverse_offers[0].id.value;
        differences.push(...shapeDifferences(inverse, actual));
      }
      found.set(name, differences);
    }
    return found;
  });
}

interface MachineName {
  readonly hostname: string;
  readonly ip: string;
}

/** Returns the hostname and IP address that the target's agent reports. */
async function machineOfAgent(target: Target): Promise<MachineName> {
  const id = await registeredAgent(target.port);
  const { text } = await sendRequest(target.port, { method: "GET", path: "/state", headers: {} });
  const agent = JSON.parse(text).slaves.find((each: Json) => each.id === id);
  return { hostname: agent.hostname, ip: agent.pid.replace(/^.*@/, "").replace(/:\d+$/, "") };
}

/** Replaces the recorded machine with the target's, including inside embedded JSON strings. */
function onMachine(recording: Recording, { hostname, ip }: MachineName): Recording {
  const plain = (name: string, address: string) => `"hostname":"${name}","ip":"${address}"`;
  const inText = (name: string, address: string) => plain(name, address).replaceAll('"', '\\"');
  const text = JSON.stringify(recording)
    .replaceAll(plain("127.0.0.1", "127.0.0.1"), plain(hostname, ip))
    .replaceAll(inText("127.0.0.1", "127.0.0.1"), inText(hostname, ip));
  return JSON.parse(text) as Recording;
}

/** The framework gets an inverse offer immediately, and another when its one-second filter expires. */
function inverseOffersIn({ scheduler_stream_events, stream_events }: Recording): Json | undefined {
  return [...(scheduler_stream_events ?? []), ...(stream_events ?? [])].find(
    ({ type }) => type === "INVERSE_OFFERS",
  );
}

/** Expects outstanding offers to be rescinded and offered again. The first recording had no outstanding offers. */
async function offersAgain(framework: TestFramework, recording: Recording): Promise<Differences> {
  const events = recording.scheduler_stream_events ?? [];
  await framework.nextOf("RESCIND");
  const recorded = events.find(({ type }) => type === "OFFERS");
  return shapeDifferences(recorded, await framework.nextOf("OFFERS"));
}

/** Serializes with sorted keys. */
function canonicalJson(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const fields = Object.keys(value).sort();
  return `{${fields.map((name) => `${name}:${canonicalJson(value[name])}`).join(",")}}`;
}
