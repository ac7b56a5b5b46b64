// Runs asynchronous actions sequentially, in submission order.

/** Runs the action after all earlier ones have settled. */
export type SerialQueue = <Value>(action: () => Promise<Value>) => Promise<Value>;

export function createSerialQueue(): SerialQueue {
  let last: Promise<unknown> = Promise.resolve();
  return (action) => {
    const next = last.then(action, action);
    last = next;
    return next;
  };
}
