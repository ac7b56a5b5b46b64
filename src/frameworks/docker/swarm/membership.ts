// The routes that create, leave and configure a swarm. The cluster always acts as one, and no namespace may change it.
// Setup scripts and test suites call these routes first, so they succeed without any effect.
import { isObject } from "../../../kernel/is-object.ts";
import { EngineError } from "../http/errors.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { selfOf, swarmOf } from "./nodes.ts";

const MEMBERSHIP =
  "the cluster already acts as a swarm. Add machines with tepui join, and manage them with tepui agents";
/** In the form of a token, but no engine accepts it. */
const JoinTokens = {
  Worker: "SWMTKN-1-tepui-workersusetepuijoin",
  Manager: "SWMTKN-1-tepui-managersusetepuijoin",
};

export const membershipRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/swarm",
    access: "view",
    handle: ({ engine }) => ok({ ...swarmOf(engine), JoinTokens }),
  },
  { method: "POST", path: "/swarm/init", access: "change", handle: init },
  { method: "POST", path: "/swarm/update", access: "change", handle: update },
  { method: "POST", path: "/swarm/leave", access: "change", handle: () => ok() },
  { method: "GET", path: "/swarm/unlockkey", access: "change", handle: () => ok({ UnlockKey: "" }) },
  refuse("POST", "/swarm/join", "swarm join"),
  refuse("POST", "/swarm/unlock", "swarm unlock"),
  refuse("POST", "/nodes/:id/update", "node update"),
  refuse("DELETE", "/nodes/:id", "node rm"),
];

async function init({ engine, json }: Call): Promise<Reply> {
  refuseAutolock(await json());
  const self = selfOf(await engine.agents.list());
  if (self === undefined) throw new EngineError(503, "the cluster has no agent: add one with tepui join");
  return ok(self.id);
}

async function update({ json }: Call): Promise<Reply> {
  refuseAutolock((await json()).EncryptionConfig);
  return ok();
}

/** A success would promise protection that does not exist. */
function refuseAutolock(settings: unknown): void {
  if (isObject(settings) && settings.AutoLockManagers === true)
    throw new EngineError(501, "autolock is not supported: the cluster's masters are not Swarm managers");
}

function ok(body?: unknown): Reply {
  return { status: 200, body };
}

function refuse(method: Route["method"], path: string, command: string): Route {
  const body = { message: `docker ${command} is not supported: ${MEMBERSHIP}` };
  return { method, path, access: "view", handle: () => ({ status: 501, body }) };
}
