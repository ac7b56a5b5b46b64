// A user's program with two long-lived SDK clients: one writes to a store, and the other watches it.
import { EventEmitter, on } from "node:events";
import { Store } from "../../src/frameworks/sdk/index.ts";
import { serve } from "../scale/remote.ts";

const options = { masters: process.env.TEPUI_MASTER ?? "", name: "probe" };
const writer = new Store(options);
const watched = new EventEmitter();

const functions = {
  async write(value: string): Promise<void> {
    const result = await writer.change({ put: { key: value } });
    if (!result.ok) throw new Error(`the write was rejected: ${result.error.kind}`);
  },
  async delivered(value: string): Promise<void> {
    for await (const [each] of on(watched, "value")) if (each === value) return;
  },
};

export type StoreFunctions = typeof functions;

serve(functions);
for await (const event of new Store(options).watch())
  for (const { value } of event.kind === "changed" ? event.put : event.entries) watched.emit("value", value);
