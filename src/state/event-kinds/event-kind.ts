// The definition of an event kind. To add one, declare its type in events.ts and add an entry of this shape.
import type { Millis, WallMillis } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { Effect } from "../effects.ts";
import type { Event, EventOf } from "../events.ts";
import type { ClusterState, TaskStatus } from "../model.ts";

export type EventKinds = { readonly [Kind in Event["kind"]]: EventKind<EventOf<Kind>> };

export type EventKind<E extends Event> = {
  /** The first log format that has this event. */
  readonly since: number;
  /** Mutates the state. Must work on both the plain state and an Immer draft. */
  readonly evolve: (state: ClusterState, event: E, wall: WallMillis) => void;
  /**
   * Saves before-images of the parts that `evolve` will change, for a snapshot in progress. Preserving too much is
   * safe; too little corrupts the snapshot. The state's head needs no preserving. Property tests check this for every
   * event kind.
   */
  readonly preserve: (cow: CopyOnWrite, event: E) => void;
  /** The messages that the leader sends, if any, derived from the state right after `evolve`. Each must be idempotent. */
  readonly effects?: (event: E, state: ClusterState) => readonly Effect[];
  /** A one-line description for users, printed after the event's name. */
  readonly text: (event: E) => string;
  /**
   * The ids or names that an operator action affected, for the audit log. Undefined if the event is not an operator
   * action.
   */
  readonly subjects?: (event: E) => readonly string[] | undefined;
} & (HasClusterTime<E> extends false
  ? { readonly onWallClock?: never }
  : {
      /** Returns the event with its cluster times converted to wall-clock times. */
      readonly onWallClock: (event: E, toWall: (time: Millis) => Millis) => E;
    });

/** True if the type contains a cluster time at any depth. Task statuses use wall-clock time. */
type HasClusterTime<T> = T extends WallMillis | TaskStatus
  ? false
  : T extends Millis
    ? true
    : T extends string | number | bigint | boolean | null | undefined | Uint8Array
      ? false
      : T extends readonly (infer Item)[]
        ? HasClusterTime<Item>
        : T extends object
          ? { [Key in keyof T]-?: HasClusterTime<T[Key]> }[keyof T]
          : false;

/** For events that change nothing, or only the state's head, which is read when a snapshot starts. */
export function preserveNothing(): void {}

/** For events that only record a message sent to a framework. */
export function changesNothing(): void {}
