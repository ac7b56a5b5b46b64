// Responds to `docker stack deploy` as an empty swarm that has every external object, and records what the command creates.
import type { IncomingMessage, ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { filtersParam } from "../../frameworks/docker/http/query.ts";
import { API_VERSION } from "../../frameworks/docker/http/versions.ts";
import type { ServiceSpec } from "../../frameworks/docker/swarm/spec/types.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { compareText } from "../../kernel/ids.ts";

export interface CreateRequest {
  readonly Name: string;
  /** The content of a secret or a config, in base64. */
  readonly Data?: string;
}

/** The bodies of the create requests. A service refers to the other objects by their names. */
export interface StackRequests {
  readonly networks: readonly CreateRequest[];
  readonly secrets: readonly CreateRequest[];
  readonly configs: readonly CreateRequest[];
  readonly services: readonly ServiceSpec[];
}

type Response = readonly [status: number, body: object];

export class Recorder {
  readonly #created: { readonly kind: string; readonly body: CreateRequest }[] = [];

  /** Sorted by name, because the CLI sends them in random order. */
  get requests(): StackRequests {
    const all = (wanted: string) =>
      this.#created
        .flatMap(({ kind, body }) => (kind === wanted ? body : []))
        .sort((a, b) => compareText(a.Name, b.Name));
    return {
      networks: all("networks"),
      secrets: all("secrets"),
      configs: all("configs"),
      services: all("services") as ServiceSpec[],
    };
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [status, body] = await this.#respond(request).catch(
      (error: unknown): Response => [400, { message: errorMessage(error) }],
    );
    response.writeHead(status, { "Content-Type": "application/json", "Api-Version": API_VERSION });
    response.end(JSON.stringify(body));
  }

  async #respond(request: IncomingMessage): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://docker");
    const [, kind = "", name] = pathname.replace(/^\/v[\d.]+/, "").split("/");
    if (request.method === "POST" && name === "create") {
      const body = (await json(request)) as CreateRequest;
      this.#created.push({ kind, body });
      return [201, { ID: body.Name }];
    }
    if (kind === "_ping" || kind === "info")
      return [200, { Swarm: { LocalNodeState: "active", ControlAvailable: true } }];
    if (name === undefined) {
      const names = filtersParam(searchParams, ["name", "label"]).values("name");
      return [200, names.map((Name) => ({ ID: Name, Spec: { Name } }))];
    }
    return kind === "networks"
      ? [200, { Name: name, Scope: "swarm" }]
      : [404, { message: `${pathname} not found` }];
  }
}
