// The conformance suite: replays every in-scope recorded exchange of the master against a target.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { drainExchanges, maintenanceExchanges } from "./agents.ts";
import { DIFFERENCES, type Difference } from "./differences.ts";
import {
  agentRemovalExchange,
  type Differences,
  exchangeWithEvents,
  failoverExchange,
  operationsExchanges,
  operatorExchanges,
  operatorStreams,
  plainExchange,
  quotaExchanges,
  subscription,
  weightsExchanges,
} from "./exchanges.ts";
import { namesOf, recordingOf } from "./recordings.ts";
import { isOutOfScope, OUT_OF_SCOPE } from "./scope.ts";
import type { Target } from "./target.ts";

const FAILING_OVER = ["scheduler/failover-old-stream", "protobuf/scheduler-stream-failover"];
const OPERATOR_STREAMS = /^operator\/subscribe-stream/;
/** Acknowledges an update that this cluster never sent. The call is accepted and ignored, and causes no events. */
const WITHOUT_EVENTS: ReadonlySet<string> = new Set(["protobuf/scheduler-acknowledge"]);
/** Order matters: weights persist once set. */
const WEIGHTS = [
  "operator/get-weights",
  "legacy/weights",
  "operator/update-weights",
  "operator/get-weights-set",
  "legacy/weights-set",
  "legacy/weights-put",
];
/** Order matters. The sequence restores the initial state. */
const OPERATIONS = [
  "operator/reserve-resources-unknown-agent",
  "operator/reserve-resources-unreserved",
  "operator/reserve-resources",
  "operator/create-volumes",
  "operator/reserve-resources-too-much",
  "operator/create-volumes-duplicate-id",
  "operator/unreserve-resources-volume-in-place",
  "operator/shrink-volume",
  "operator/destroy-volumes",
  "operator/unreserve-resources",
  "operator/reserve-resources-old-format",
  "operator/unreserve-resources-old-format",
  "legacy/reserve-get",
  "legacy/reserve-no-slave-id",
  "legacy/reserve-no-resources",
  "legacy/reserve-bad-json",
  "legacy/reserve-unknown-slave",
  "legacy/reserve-unreserved",
  "legacy/create-volumes-no-volumes",
  "legacy/destroy-volumes-no-slave",
  "legacy/reserve-ok",
  "legacy/unreserve-ok",
];
/** Order matters. The sequence leaves two roles with an empty quota. */
const QUOTAS = [
  "operator/get-quota",
  "legacy/quota",
  "operator/update-quota",
  "operator/get-quota-set",
  "legacy/quota-set",
  "operator/update-quota-over-capacity",
  "operator/update-quota-limit-below-guarantee",
  "operator/update-quota-bad-role",
  "operator/update-quota-no-scalar",
  "operator/update-quota-star-role",
  "operator/update-quota-duplicate-role",
  "operator/set-quota",
  "operator/get-quota-old-style",
  "operator/remove-quota",
  "operator/get-quota-after-remove",
  "operator/update-quota-reset",
];
/** Order matters. Afterward the agent is gone and a new one replaces it. */
const DRAINING = [
  "operator/deactivate-agent",
  "operator/get-agents-deactivated",
  "operator/reactivate-agent",
  "operator/drain-agent",
  "operator/get-agents-draining",
  "legacy/state-draining",
  "legacy/slaves-draining",
  "operator/get-agents-drained",
  "legacy/slaves-drained",
  "operator/drain-agent-again",
  "operator/reactivate-agent-drained",
  "operator/mark-agent-gone",
  "operator/mark-agent-gone-again",
  "scheduler/reconcile-gone-agent",
];
/** Order matters. The sequence leaves the schedule empty. */
const MAINTENANCE = [
  "operator/update-maintenance-schedule",
  "scheduler/accept-inverse-offers",
  "operator/get-maintenance-schedule-set",
  "operator/get-maintenance-status-scheduled",
  "legacy/maintenance-schedule-set",
  "legacy/maintenance-status-set",
  "scheduler/decline-inverse-offers",
  "operator/get-frameworks-inverse-offers",
  "operator/stop-maintenance-not-down",
  "legacy/machine-up-not-down",
  "operator/update-maintenance-schedule-clear",
  "operator/update-maintenance-schedule-other",
  "operator/start-maintenance",
  "operator/get-maintenance-status-down",
  "operator/update-maintenance-schedule-drop-down-machine",
  "operator/stop-maintenance",
  "operator/get-maintenance-status-up",
];
const NEEDS_AGENT_TO_LEAVE = "scheduler/stream-agent-unregisters";

const all = ["scheduler", "operator", "protobuf", "legacy"].flatMap(namesOf);
/** Runs last, because it stays in effect for a second and would affect other exchanges. */
const RAISES_LOG_LEVEL = "operator/set-logging-level";
const others = all.filter((name) => !isOutOfScope(name) && name !== RAISES_LOG_LEVEL);
const inScope = [...others, RAISES_LOG_LEVEL];

export function recordedExchanges(start: () => Promise<Target>): void {
  let target: Target;
  const used = new Set<Difference>();

  beforeAll(async () => {
    target = await start();
  });

  afterAll(async () => {
    await target.stop();
  });

  function unexplained(name: string, differences: Differences): Differences {
    return differences.filter((line) => {
      const row = DIFFERENCES.find(({ exchange, what }) => exchange.test(name) && what.test(line));
      if (row !== undefined) used.add(row);
      return row === undefined;
    });
  }

  describe("exchanges recorded from Mesos", () => {
    it.each(inScope.filter(isPlain))("%s", async (name) => {
      expect(unexplained(name, await plainExchange(target, name))).toEqual([]);
    });

    it.each(inScope.filter(hasEvents))("%s, with its events", async (name) => {
      expect(unexplained(name, await exchangeWithEvents(target, name))).toEqual([]);
    });

    it.each(inScope.filter(isSubscription))("%s, a subscription", async (name) => {
      expect(unexplained(name, await subscription(target, name))).toEqual([]);
    });

    it.each(FAILING_OVER)("%s", async (name) => {
      expect(unexplained(name, await failoverExchange(target, name))).toEqual([]);
    });

    it(NEEDS_AGENT_TO_LEAVE, async () => {
      const differences = await agentRemovalExchange(target, NEEDS_AGENT_TO_LEAVE);
      expect(unexplained(NEEDS_AGENT_TO_LEAVE, differences)).toEqual([]);
    });

    it("operator list calls", async () => {
      const names = inScope.filter(isList);
      for (const [name, differences] of await operatorExchanges(target, names)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("operator event streams", async () => {
      for (const [name, differences] of await operatorStreams(target)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("weight updates and the resulting framework events", async () => {
      for (const [name, differences] of await weightsExchanges(target, WEIGHTS)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("operator calls for reservations and volumes", async () => {
      for (const [name, differences] of await operationsExchanges(target, OPERATIONS)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("quota updates and the resulting framework events", async () => {
      for (const [name, differences] of await quotaExchanges(target, QUOTAS)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("deactivating, draining and removing an agent, and the resulting framework events", async () => {
      for (const [name, differences] of await drainExchanges(target, DRAINING)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("machine maintenance and the resulting framework events", async () => {
      for (const [name, differences] of await maintenanceExchanges(target, MAINTENANCE)) {
        expect(unexplained(name, differences), name).toEqual([]);
      }
    });

    it("uses every entry in the table of expected differences", () => {
      expect(DIFFERENCES.filter((row) => !used.has(row)).map(({ what }) => String(what))).toEqual([]);
    });

    it("compares every exchange that is not listed as out of scope", () => {
      const kinds = [isPlain, hasEvents, isSubscription, isList];
      const once = inScope.filter((name) => kinds.filter((kind) => kind(name)).length === 1);
      const otherwise = inScope.filter((name) => !once.includes(name));
      const isSeparate = (name: string) =>
        FAILING_OVER.includes(name) ||
        OPERATOR_STREAMS.test(name) ||
        WEIGHTS.includes(name) ||
        QUOTAS.includes(name) ||
        OPERATIONS.includes(name) ||
        DRAINING.includes(name) ||
        MAINTENANCE.includes(name) ||
        name === NEEDS_AGENT_TO_LEAVE;
      expect(otherwise.filter((name) => !isSeparate(name))).toEqual([]);
      expect(OUT_OF_SCOPE.filter(({ exchange }) => !all.some((name) => exchange.test(name)))).toEqual([]);
    });
  });
}

function isList(name: string): boolean {
  const { request } = recordingOf(name);
  if ([...WEIGHTS, ...QUOTAS, ...DRAINING, ...MAINTENANCE].includes(name)) return false;
  if (/^legacy\/(roles|state|state-post|(master-)?state-summary|slaves|frameworks|tasks)(-by-|$)/.test(name))
    return true;
  return (
    /^(operator|protobuf)\//.test(name) &&
    request.path === "/api/v1" &&
    /^operator\/(protobuf-)?get-/.test(name)
  );
}

function isSubscription(name: string): boolean {
  const { response } = recordingOf(name);
  const streams = response.records !== undefined || response.records_base64 !== undefined;
  return (
    streams && !FAILING_OVER.includes(name) && !OPERATOR_STREAMS.test(name) && name !== NEEDS_AGENT_TO_LEAVE
  );
}

function hasEvents(name: string): boolean {
  const { stream_events, stream_events_base64, response } = recordingOf(name);
  const events = WITHOUT_EVENTS.has(name) ? [] : (stream_events ?? stream_events_base64 ?? []);
  return (
    events.length > 0 &&
    (response.status ?? 0) < 300 &&
    name.includes("scheduler") &&
    !DRAINING.includes(name) &&
    !/inverse|operation/.test(name)
  );
}

function isPlain(name: string): boolean {
  const { response } = recordingOf(name);
  const streams = response.records !== undefined || response.records_base64 !== undefined;
  const isSequenced = [...WEIGHTS, ...QUOTAS, ...OPERATIONS, ...DRAINING, ...MAINTENANCE].includes(name);
  return !streams && !isList(name) && !hasEvents(name) && !isSequenced;
}
