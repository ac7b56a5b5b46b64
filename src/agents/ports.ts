// What the agent needs of the machine beyond the kernel's ports and the Runtime: folders for its tasks and their data.
import type { CommandInfoURI } from "../contract/types.ts";
import type { ContainerId } from "../kernel/ids.ts";
import type { Outcome } from "./checks/outcome.ts";
import type { ServerQuestion } from "./checks/question.ts";
import type { JoinedNetwork, NetworkWishes } from "./networks/types.ts";
import type { VolumePlace } from "./volume-places.ts";

/** Sandboxes on the host's file system. Paths are those of `sandbox-layout`, relative to the agent's work folder. */
export interface Sandboxes {
  /**
   * Creates the folder with its parents, gives it to the user and points the `latest` link beside it to it. Resolves to
   * its absolute path. Rejects with a text for the framework (unknown user, disk full). Idempotent.
   */
  create(relativePath: string, user: string | null): Promise<string>;
  /** Absolute path of a sandbox, whether or not it is there. */
  absolute(relativePath: string): string;
  /** No error if it is not there. */
  remove(relativePath: string): Promise<void>;
}

/** Directories of persistent volumes. Both operations may be repeated, and are durable when they resolve. */
export interface Volumes {
  absolute(path: string): string;
  /** Leaves what is there. Rejects with a text for the framework (disk full, disk not mounted). */
  make(place: VolumePlace): Promise<void>;
  /** With all that is in it, whatever a task has left there; nothing outside of it is touched. */
  remove(place: VolumePlace): Promise<void>;
}

export interface FetchOrder {
  /** Absolute path of an empty sandbox that belongs to the agent's own user. */
  readonly sandbox: string;
  /** With whose rights files of the agent are read, and whom all is given to; null for the agent's own. */
  readonly user: string | null;
  readonly uris: readonly CommandInfoURI[];
}

/** Files that a command needs before it starts. */
export interface Fetcher {
  /**
   * Resolves when all are in the sandbox. Rejects with a text for the framework, without secrets; then nothing is left of
   * them but what `stderr` in the sandbox says.
   */
  fetch(order: FetchOrder, signal: AbortSignal): Promise<void>;
}

/** Asks servers of tasks how they are: each at one address. */
export interface Probes {
  /**
   * Of HTTP the status counts; redirects are not followed, nor are certificates verified. Rejects if there is no answer that can
   * be read.
   */
  ask(question: ServerQuestion, signal: AbortSignal): Promise<Outcome>;
  /** The same in another network. @param namespace absolute path that opens it */
  askInside(namespace: string, question: ServerQuestion, timeoutMs: number): Promise<Outcome>;
}

/** Answers for the names of tasks, for containers with a network of their own. */
export interface NameServers {
  /**
   * Sees to it that there are servers for a container that these gateways lead out of. @returns their addresses, the best
   * first; none if nobody knows these names or can be reached
   */
  serve(gateways: readonly string[]): Promise<readonly string[]>;
  /** Goes on to answer at these gateways: an earlier process of the agent has told its containers to ask there. */
  resume(gateways: readonly string[]): Promise<void>;
}

/** Networks of containers that do not have the machine's own. Several containers may share one, by its owner. */
export interface Networks {
  /**
   * Makes the owner's network, or gives the one that is there. Rejects with a text for the framework; then nothing is left
   * of it.
   */
  join(owner: ContainerId, wishes: NetworkWishes): Promise<JoinedNetwork>;
  /** What `join` has given; null if there is none. */
  find(owner: ContainerId): Promise<JoinedNetwork | null>;
  /** Takes all of it away, however far it got. No error if there is none. */
  leave(owner: ContainerId): Promise<void>;
  /** All that may have something to take away. */
  owners(): Promise<readonly ContainerId[]>;
  /** Path of the resolv.conf for a container on the host's network; null for the host's own file. */
  hostResolvConf?(): Promise<string | null>;
}
