// The routes for a container's output and input, and for execs.
import { EngineError } from "../http/errors.ts";
import type { Route } from "../http/route.ts";
import { attachContainer, resizeContainer } from "./attach.ts";
import { createExec, inspectExec, resizeExec, startExec } from "./exec.ts";
import { containerLogs } from "./logs.ts";

export const streamRoutes: readonly Route[] = [
  { method: "GET", path: "/containers/:id/logs", access: "change", handle: containerLogs },
  { method: "POST", path: "/containers/:id/attach", access: "change", handle: attachContainer },
  { method: "GET", path: "/containers/:id/attach/ws", access: "change", handle: refuseWebSocket },
  { method: "POST", path: "/containers/:id/resize", access: "change", handle: resizeContainer },
  { method: "POST", path: "/containers/:id/exec", access: "change", handle: createExec },
  { method: "POST", path: "/exec/:id/start", access: "change", handle: startExec },
  { method: "POST", path: "/exec/:id/resize", access: "change", handle: resizeExec },
  { method: "GET", path: "/exec/:id/json", access: "change", handle: inspectExec },
];

function refuseWebSocket(): never {
  throw new EngineError(501, "attaching by WebSocket is not supported: use POST /containers/{id}/attach");
}
