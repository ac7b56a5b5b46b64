// A client for the master's stream of change notifications.

export interface ChangeNotification {
  readonly index?: number;
  readonly touched?: readonly string[];
}

/** Calls the listener for each notification that reports a change, until the signal aborts. */
export async function subscribeToChanges(
  api: string,
  signal: AbortSignal,
  listener: (notification: ChangeNotification) => unknown,
): Promise<void> {
  const response = await fetch(`http://${api}/tepui/v1/history/live`, { signal });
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
