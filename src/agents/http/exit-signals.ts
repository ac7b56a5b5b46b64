// Notifies attached clients of a container's exit. All clients share one wait call, so a disconnected client leaves
// nothing behind.
import type { Agent } from "../agent-types.ts";
import type { ContainerPath } from "../supervisor/container-call-types.ts";

/** @returns a function whose signal aborts when the container exits or does not exist */
export function createExitSignals({ containers }: Agent): (path: ContainerPath) => AbortSignal {
  const signals = new Map<string, AbortSignal>();
  return (path) => {
    // Ids cannot contain a slash.
    const name = path.join("/");
    const known = signals.get(name);
    if (known !== undefined) return known;
    const controller = new AbortController();
    signals.set(name, controller.signal);
    void containers.call({ do: "wait", path }).then(() => {
      signals.delete(name);
      controller.abort();
    });
    return controller.signal;
  };
}
