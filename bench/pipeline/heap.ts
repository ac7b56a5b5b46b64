// Reads another Node process's heap usage through its inspector.

const LISTENING = /Debugger listening on (ws:\/\/\S+)/g;

export interface HeapReader {
  /** Bytes in use after a full garbage collection, including array buffers outside the heap. */
  liveBytes(): Promise<number>;
  close(): void;
}

interface HeapUsage {
  readonly usedSize: number;
  readonly backingStorageSize: number;
}

/** Node flags that enable the inspector. The process logs the inspector's URL. */
export const INSPECTED: readonly string[] = ["--inspect=127.0.0.1:0"];

/** @param log the process's standard error output */
export async function readHeap(log: string): Promise<HeapReader> {
  const url = [...log.matchAll(LISTENING)].at(-1)?.[1];
  if (url === undefined) throw new Error("the process did not log an inspector URL");
  const socket = new WebSocket(url);
  const waiting = new Map<number, (result: unknown) => void>();
  await new Promise<void>((resolve, reject) => {
    socket.addEventListener("open", () => resolve());
    socket.addEventListener("error", () => reject(new Error(`no inspector at ${url}`)));
  });
  socket.addEventListener("message", ({ data }) => {
    const { id, result } = JSON.parse(String(data)) as { readonly id: number; readonly result: unknown };
    waiting.get(id)?.(result);
    waiting.delete(id);
  });
  let last = 0;
  const call = (method: string): Promise<unknown> =>
    new Promise((resolve) => {
      waiting.set(++last, resolve);
      socket.send(JSON.stringify({ id: last, method }));
    });
  return {
    async liveBytes() {
      await call("HeapProfiler.collectGarbage");
      const { usedSize, backingStorageSize } = (await call("Runtime.getHeapUsage")) as HeapUsage;
      return usedSize + backingStorageSize;
    },
    close: () => socket.close(),
  };
}
