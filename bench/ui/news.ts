// A client for the master's stream of change notifications.

export interface News {
  readonly index?: number;
  readonly touched?: readonly string[];
}

/** Calls the listener for each notification that reports a change, until the signal aborts. */
export async function newsOf(api: string, signal: AbortSignal, tell: (news: News) => unknown): Promise<void> {
  const answer = await fetch(`http://${api}/tepui/v1/history/live`, { signal });
  if (answer.body === null) return;
  const text = new TextDecoder();
  let rest = "";
  try {
    for await (const piece of answer.body) {
      const records = (rest + text.decode(piece, { stream: true })).split("\n\n");
      rest = records.pop() ?? "";
      for (const record of records) {
        const news = JSON.parse(record.replace("data: ", "")) as News;
        if ((news.touched?.length ?? 0) > 0) void tell(news);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
