// Ends the streams of a revoked kubeconfig that were opened directly on an API server's port. Kubernetes authorizes a stream
// only once and cannot close one, so the API server must restart. The services processes close the connections that pass through
// them, and an audit webhook shows whether a stream is left, so an ordinary revocation restarts nothing.
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { createHttpServer } from "../../../http/server.ts";
import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { PlatformClock } from "../../sdk/index.ts";
import { COREDNS_USER, GRANT_GROUP_PREFIX } from "../pki/identities.ts";
import { STREAM_CHECK_MS } from "./limits.ts";

const STREAMS = ["*/exec", "*/attach", "*/portforward", "*/log", "*/proxy"];

/** A policy cannot select groups by prefix, so it omits the frequent other users. */
export const AUDIT_POLICY = {
  apiVersion: "audit.k8s.io/v1",
  kind: "Policy",
  omitStages: ["RequestReceived"],
  rules: [
    { level: "None", userGroups: ["system:nodes", "system:serviceaccounts", "system:masters"] },
    {
      level: "None",
      users: ["system:kube-controller-manager", "system:kube-scheduler", "system:kube-proxy", COREDNS_USER],
    },
    { level: "Metadata", verbs: ["watch", "proxy"] },
    { level: "Metadata", resources: [{ group: "", resources: STREAMS }] },
  ],
};

interface AuditEvent {
  readonly auditID: string;
  readonly requestReceivedTimestamp: string;
  readonly stage: string;
  readonly responseStatus?: { readonly code: number };
  readonly user: { readonly username?: string; readonly groups?: readonly string[] };
}

interface Stream {
  readonly group: string;
  readonly username: string | undefined;
  readonly pid: number | undefined;
  wasDenied: boolean;
}

export interface GuardedServer {
  /** Streams end without an event when the process does. */
  pid(): number | undefined;
  /** Whether it would refuse a new request of this group. Never rejects. */
  denies(group: string): Promise<boolean>;
  restart(username: string | undefined): Promise<void>;
}

export interface StreamGuard {
  readonly url: string;
  close(): Promise<void>;
}

/** @param secret a part of the URL, because other processes on the host can connect too */
export async function startStreamGuard(
  clock: PlatformClock,
  secret: string,
  apiServer: GuardedServer,
): Promise<StreamGuard> {
  const streams = new Map<string, Stream>();
  const server = createHttpServer({}, (request, response) => {
    if (request.url?.startsWith(`/${secret}`) !== true) return void response.writeHead(404).end();
    void json(request)
      .then((list) => {
        for (const event of (list as { items: readonly AuditEvent[] }).items)
          record(streams, event, apiServer.pid());
        response.end();
      })
      .catch(() => response.writeHead(400).end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const timer = repeat(clock, STREAM_CHECK_MS, () => check(streams, apiServer));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`,
    async close() {
      timer.cancel();
      server.close().closeAllConnections();
    },
  };
}

function record(streams: Map<string, Stream>, event: AuditEvent, pid: number | undefined): void {
  const { username, groups = [] } = event.user;
  const group = groups.find((name) => name.startsWith(GRANT_GROUP_PREFIX));
  if (group === undefined) return;
  // A client may choose the audit ID, but not the time.
  const key = `${event.auditID} ${event.requestReceivedTimestamp}`;
  const isAccepted = event.stage === "ResponseStarted" && (event.responseStatus?.code ?? 200) < 400;
  if (isAccepted) streams.set(key, { group, username, pid, wasDenied: false });
  else streams.delete(key);
}

/** A stream must be denied twice, which gives the services processes time to close it. */
async function check(streams: Map<string, Stream>, apiServer: GuardedServer): Promise<void> {
  const groups = [...new Set([...streams.values()].map(({ group }) => group))];
  const denials = new Map(
    await Promise.all(groups.map(async (group) => [group, await apiServer.denies(group)] as const)),
  );
  for (const [key, stream] of streams) {
    const isDenied = denials.get(stream.group) === true;
    if (stream.pid !== apiServer.pid()) streams.delete(key);
    else if (isDenied && stream.wasDenied) return apiServer.restart(stream.username);
    stream.wasDenied = isDenied;
  }
}
