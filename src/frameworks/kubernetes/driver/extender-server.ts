// The HTTP protocol of a kube-scheduler extender, with `nodeCacheCapable`.
import { createServer, type IncomingMessage, type Server } from "node:http";
import { json } from "node:stream/consumers";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Pod } from "../client/types.ts";

export interface Extender {
  /** Resolves with the nodes on which an offer fits the pod. */
  filter(pod: Pod, nodeNames: readonly string[]): Promise<readonly string[]>;
  bind(pod: Pick<Pod["metadata"], "namespace" | "name" | "uid">, nodeName: string): Promise<void>;
}

interface FilterArguments {
  readonly Pod: Pod;
  readonly NodeNames: readonly string[];
}

type BindArguments = Readonly<Record<"PodName" | "PodNamespace" | "PodUID" | "Node", string>>;

/** The server does not listen. It serves the connections that are emitted on it, whose clients must be authenticated. */
export function createExtenderServer(extender: Extender): Server {
  // kube-scheduler does not repeat a request on a connection that the server has just closed as idle.
  return createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    const result = await respond(extender, request).catch((error) => ({ Error: errorMessage(error) }));
    response.setHeader("content-type", "application/json").end(JSON.stringify(result));
  });
}

async function respond(extender: Extender, request: IncomingMessage): Promise<object> {
  const body = await json(request);
  if (request.url?.endsWith("/filter")) return await filter(extender, body as FilterArguments);
  if (!request.url?.endsWith("/bind")) throw new Error(`unknown verb ${request.url}`);
  const { PodName: name, PodNamespace: namespace, PodUID: uid, Node: nodeName } = body as BindArguments;
  await extender.bind({ namespace, name, uid }, nodeName);
  return {};
}

async function filter(
  extender: Extender,
  { Pod: pod, NodeNames: candidates }: FilterArguments,
): Promise<object> {
  const fitting = new Set(await extender.filter(pod, candidates));
  const reason = `node(s) had no fitting offer from Tepui, or a better node is starting (see tepui why ${pod.metadata.namespace}/${pod.metadata.name})`;
  const refused = candidates.filter((name) => !fitting.has(name)).map((name) => [name, reason]);
  // "Unresolvable" keeps kube-scheduler from preempting pods. The masters decide what is preempted.
  return { NodeNames: [...fitting], FailedAndUnresolvableNodes: Object.fromEntries(refused) };
}
