// Sends HTTP requests from inside the lab's network on behalf of the parent process.
export interface Question {
  readonly number: number;
  readonly url: string;
}

export interface AnswerToQuestion {
  readonly number: number;
  /** Null if the request failed. */
  readonly body: unknown;
}

const PATIENCE_MS = 1_000;

process.on("message", (question: Question) => void answer(question));
process.on("disconnect", () => process.exit(0));

async function answer({ number, url }: Question): Promise<void> {
  const body = await fetch(url, { signal: AbortSignal.timeout(PATIENCE_MS) }).then(
    async (response) => (response.ok ? ((await response.json()) as unknown) : null),
    () => null,
  );
  const told: AnswerToQuestion = { number, body };
  process.send?.(told);
}
