// A simulated process that runs user code: a scheduler or the test itself. The simulation supplies its clock,
// randomness, files and transport. The async context determines which process a piece of code belongs to.
import { AsyncLocalStorage } from "node:async_hooks";
import type { Platform, PlatformFiles, Transport, TransportResponse } from "../../frameworks/sdk/platform.ts";
import type { Clock, ConnectionHandler, Network, Random } from "../../kernel/ports.ts";
import { SimTransport } from "../machines/sdk-transport.ts";
import type { EventLoop, Incarnation } from "../virtual/event-loop.ts";
import { SimClock } from "../virtual/sim-clock.ts";
import type { SimNetwork } from "../virtual/sim-network.ts";
import type { RealIoTracker } from "./real-io.ts";

export interface UserProcessOptions {
  /** Also the name of its host. */
  readonly name: string;
  readonly loop: EventLoop;
  readonly network: SimNetwork;
  /** Used for timer jitter and by the user's code. */
  readonly random: Random;
  /** Contents by path. The files outlive the process. */
  readonly files: Map<string, string>;
  readonly realIo: RealIoTracker;
}

const current = new AsyncLocalStorage<UserProcess | undefined>();

/** Returns the process that the calling code belongs to, or undefined outside a simulation. */
export function currentProcess(): UserProcess | undefined {
  return current.getStore();
}

/** Runs the action outside any simulated process, so that its timers and connections outlive the simulation. */
export function outsideSimulation<Value>(action: () => Value): Value {
  return current.run(undefined, action);
}

export class UserProcess {
  readonly name: string;
  readonly life: Incarnation;
  readonly clock: Clock;
  readonly random: Random;
  readonly realIo: RealIoTracker;
  /** The SDK's injected dependencies. */
  readonly platform: Required<Platform>;
  readonly #network: SimNetwork;
  /** The simulation has ended, but the user's objects may still be in use. */
  #isDetached = false;

  constructor({ name, loop, network, random, files, realIo }: UserProcessOptions) {
    const life: Incarnation = { name, alive: true };
    const clock = new SimClock({ loop, life, oscillator: { rate: 1, wallOffsetMs: 0 }, random });
    this.name = name;
    this.life = life;
    this.random = random;
    this.realIo = realIo;
    this.#network = network;
    this.clock = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, action) => clock.after(delayMs, () => this.enter(action)),
    };
    this.platform = {
      clock: this.clock,
      random,
      connect: () => this.#transport(),
      files: filesIn(files),
    };
  }

  /** Runs the action, and all asynchronous work that it starts, as part of this process. */
  enter<Value>(action: () => Value): Value {
    return current.run(this, action);
  }

  /** Like SIGKILL. */
  end(): void {
    this.life.alive = false;
    this.#network.processEnded(this.life);
  }

  /** Called when the simulation ends. Later requests, such as a teardown in a test hook, succeed immediately. */
  detach(): void {
    this.#isDetached = true;
  }

  #transport(): Transport {
    const transport = new SimTransport(this.#port(), this.clock);
    return {
      request: (request) => (this.#isDetached ? Promise.resolve(ACCEPTED) : transport.request(request)),
      close: () => transport.close(),
    };
  }

  #port(): Pick<Network, "dial"> {
    const port = this.#network.port(this.name, this.life);
    return { dial: (address, handler) => port.dial(address, this.#entered(handler)) };
  }

  #entered(handler: ConnectionHandler): ConnectionHandler {
    return {
      onFrame: (frame) => this.enter(() => handler.onFrame(frame)),
      onClose: (reason, isRefused) => this.enter(() => handler.onClose(reason, isRefused)),
    };
  }
}

const ACCEPTED: TransportResponse = {
  status: 202,
  header: () => undefined,
  read: (reader) => reader.onEnd(undefined),
  close: () => undefined,
};

function filesIn(files: Map<string, string>): PlatformFiles {
  return {
    read: async (path) => files.get(path),
    write: async (path, text) => void files.set(path, text),
    remove: async (path) => void files.delete(path),
  };
}
