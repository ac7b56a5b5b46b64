// Storage bugs.
import { type Mutant, often } from "../mutant.ts";

const WRITER = "src/log/wal/segment-writer.ts";

export const DISK_MUTANTS: readonly Mutant[] = [
  {
    id: "3b",
    why: "Appends count as durable without an fsync.",
    edits: [
      {
        file: WRITER,
        old: "    await file.sync();\n  }\n\n  async #startSegment",
        new: "  }\n\n  async #startSegment",
      },
    ],
    world: "raft",
    seed: 1,
    ticks: 3_000,
  },
  {
    id: "17a",
    why: "Zeros after the last batch, which any crash can leave, are treated as corruption.",
    edits: [
      {
        file: "src/log/recovery/tail.ts",
        old: 'return { kind: "zeros" };',
        new: 'return corruption("zeros");',
      },
    ],
    world: "raft",
    seed: 1,
    ticks: 3_000,
  },
  {
    id: "17b",
    why: "A torn tail is treated as corruption, so the member cannot restart.",
    edits: [
      {
        file: "src/log/recovery/tail.ts",
        old: 'return tornWrite("sectors of the last batch were not written");',
        new: 'return corruption("sectors of the last batch were not written");',
      },
    ],
    world: "raft",
    likely: ({ client, faultEveryMs }) => client.payloadBytes.high > 20 && often(faultEveryMs["power-lost"]),
    seed: 29,
    ticks: 3_000,
  },
  {
    id: "17c",
    why: "Record checksums are not verified, so a torn batch is read as valid.",
    edits: [
      {
        file: "src/log/wal/segment-scan.ts",
        old: "if (chain !== view.getUint32(offset, true)) return undefined;",
        new: "",
      },
    ],
    world: "raft",
    likely: ({ client, faultEveryMs }) => client.payloadBytes.high > 20 && often(faultEveryMs["power-lost"]),
    seed: 29,
    ticks: 3_000,
  },
  {
    id: "18a",
    why: "A failed fsync is retried, and the retry succeeds without writing anything.",
    edits: [
      {
        file: WRITER,
        old: "    await file.sync();\n  }\n\n  async #startSegment",
        new: "    await file.sync().catch(() => file.sync());\n  }\n\n  async #startSegment",
      },
    ],
    world: "raft",
    likely: ({ faultEveryMs }) => often(faultEveryMs["disk-fails"]) && often(faultEveryMs["power-lost"]),
    seed: 59,
    ticks: 3_000,
  },
  {
    id: "19a",
    why: "A leader counts itself before its own write is durable. If the write fails, only a minority has the committed entry.",
    edits: [
      {
        file: "src/raft/replication/leader.ts",
        old: "member === state.self ? state.durability.durableIndex :",
        new: "member === state.self ? lastIndex(state.log) :",
      },
    ],
    world: "raft",
    seed: 2,
    ticks: 3_000,
  },
  {
    id: "19b",
    why: "A write that fails after its entries were sent is ignored, and the member keeps running.",
    edits: [
      {
        file: "src/raft/node/write-queue.ts",
        old: "return this.options.storage.append(batch);",
        new: "return this.options.storage.append(batch).catch(() => undefined);",
      },
    ],
    world: "raft",
    seed: 2,
    ticks: 3_000,
  },
  {
    id: "21a",
    why: "A write that failed on a full disk counts as successful.",
    edits: [
      {
        file: WRITER,
        old: "await file.write(this.#end, bytes);",
        new: "await file.write(this.#end, bytes).catch(() => undefined);",
      },
    ],
    world: "raft",
    likely: ({ faultEveryMs }) =>
      often(faultEveryMs["disk-full"]) && often(faultEveryMs["power-lost"], faultEveryMs.killed),
    seed: 53,
    ticks: 3_000,
  },
];
