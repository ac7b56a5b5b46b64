// The routes that describe the server, and those of Docker features that Tepui does not have.
import { EngineError } from "../http/errors.ts";
import type { Call, Route } from "../http/route.ts";
import { diskUsage } from "./disk-usage.ts";
import { info, type ServerFacts, version } from "./info.ts";
import { login } from "./login.ts";

const NO_PLUGINS = "plugins are not supported";

export function systemRoutes(facts: ServerFacts): readonly Route[] {
  return [
    { method: "GET", path: "/_ping", access: "view", handle: ping },
    { method: "HEAD", path: "/_ping", access: "view", handle: ping },
    { method: "GET", path: "/version", access: "view", handle: () => version(facts) },
    { method: "GET", path: "/info", access: "view", handle: (call) => info(facts, call) },
    { method: "GET", path: "/system/df", access: "view", handle: diskUsage },
    { method: "POST", path: "/auth", access: "change", handle: login },
    { method: "GET", path: "/plugins", access: "view", handle: () => ({ status: 200, body: [] }) },
    { method: "GET", path: "/plugins/:name+/json", access: "view", handle: noSuchPlugin },
    unsupported("GET", "/plugins/privileges", 501, NO_PLUGINS),
    unsupported("POST", "/plugins/:name+", 501, NO_PLUGINS),
    unsupported("DELETE", "/plugins/:name+", 501, NO_PLUGINS),
  ];
}

function ping({ response }: Call): undefined {
  response.writeHead(200, {
    "Builder-Version": "1",
    Swarm: "active/manager",
    "Cache-Control": "no-cache, no-store, must-revalidate",
    Pragma: "no-cache",
    "Content-Type": "text/plain; charset=utf-8",
    "Content-Length": 2,
  });
  response.end("OK");
}

/** `docker inspect` tries plugins too, and stops at any error other than 404. */
function noSuchPlugin({ params }: Call): never {
  throw new EngineError(404, `plugin "${params.name}" not found`);
}

function unsupported(method: Route["method"], path: string, status: number, message: string): Route {
  return { method, path, access: "view", handle: () => ({ status, body: { message } }) };
}
