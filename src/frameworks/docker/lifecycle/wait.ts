// POST /containers/:id/wait. The docker CLI waits for the headers before it starts the container.

import { onAccessUnconfirmed } from "../../../http/open-responses.ts";
import { isRunning } from "../containers/status.ts";
import { KILLED_EXIT_CODE } from "../core/transitions.ts";
import { invalid } from "../http/errors.ts";
import { textParam } from "../http/query.ts";
import type { Call } from "../http/route.ts";
import type { Container } from "../model.ts";
import { untilChange } from "../streams/runs.ts";

const CONDITIONS = ["not-running", "next-exit", "removed"];
/** As in Docker, for a wait that fails. */
const UNKNOWN_EXIT_CODE = -1;

export async function waitForContainer(call: Call, container: Container): Promise<undefined> {
  const { engine, query, response } = call;
  const condition = textParam(query, "condition") ?? "not-running";
  if (!CONDITIONS.includes(condition)) throw invalid(`invalid condition: ${JSON.stringify(condition)}`);
  response.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
  onAccessUnconfirmed(response, (reason) =>
    response.write(`${JSON.stringify({ Error: { Message: reason }, StatusCode: UNKNOWN_EXIT_CODE })}\n`),
  );
  const last =
    condition === "not-running" && !isRunning(container)
      ? container
      : await nextEnd(call, container.id, condition === "removed");
  if (last === undefined) return undefined;
  await Promise.all([engine.containers.settled(container.id), engine.attachments.draining(container.id)]);
  const error = last.error === "" ? {} : { Error: { Message: last.error } };
  response.end(`${JSON.stringify({ ...error, StatusCode: last.exitCode })}\n`);
  return undefined;
}

/** Resolves to the container as it exited or was removed, or to undefined if the client disconnects. */
function nextEnd(
  { engine, signal }: Call,
  id: string,
  untilRemoved: boolean,
): Promise<Container | undefined> {
  return untilChange<Container>(engine.containers, id, signal, (before, after, end) => {
    if (before === undefined) return;
    if (after === undefined) end(isRunning(before) ? { ...before, exitCode: KILLED_EXIT_CODE } : before);
    else if (untilRemoved) return;
    else if (after.finishedAt !== before.finishedAt || (isRunning(before) && !isRunning(after))) end(after);
  });
}
