// A client for the master's stream of change notifications.

export interface ChangeNotification {
  readonly index?: number;
  readonly touched?: readonly string[];
}

export type Get = (
  path: string,
  init: { signal?: AbortSignal; headers?: Record<string, string> },
) => Promise<Response>;

/** For a master without TLS or authentication. */
export function getFrom(api: string): Get {
  return (path, init) => fetch(`http://${api}${path}`, init);
}

/** Calls the listener for each notification that reports a change, until the signal aborts. */
export async function subscribeToChanges(
  get: Get,
  signal: AbortSignal,
  listener: (notification: ChangeNotification) => unknown,
): Promise<void> {
  const response = await get("/tepui/v1/history/live", { signal });
  if (response.body === null) return;
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for await (const chunk of response.body) {
      const records = (rest + decoder.decode(chunk, { stream: true })).split("\n\n");
      rest = records.pop() ?? "";
      for (const record of records) {
        const notification = JSON.parse(record.replace("data: ", "")) as ChangeNotification;
        if ((notification.touched?.length ?? 0) > 0) void listener(notification);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
