// A fake master on a real socket. It sends the events that a test scripts and records the calls that it receives.
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { SchedulerCall, SchedulerEvent } from "../../../../src/contract/types.ts";

/** The response to a call other than SUBSCRIBE: a status, a closed connection, or no response. */
export type ScriptedResponse = { readonly status: number; readonly text?: string } | "disconnect" | "hang";

export class ScriptedMaster {
  readonly calls: SchedulerCall[] = [];
  /** The framework id of each accepted SUBSCRIBE. */
  readonly subscribedAs: (string | undefined)[] = [];
  /** If set, SUBSCRIBE is redirected or rejected. */
  redirectTo: string | null = null;
  rejectWith: { readonly status: number; readonly text: string } | null = null;
  /** Sent in SUBSCRIBED. Seconds. */
  heartbeatSeconds = 15;
  respond: (call: SchedulerCall) => ScriptedResponse = () => ({ status: 202 });
  private readonly server: Server;
  private streams: ServerResponse[] = [];
  private readonly hanging: ServerResponse[] = [];
  private waiters: (() => void)[] = [];

  constructor() {
    this.server = createServer((request, response) => void this.handle(request, response));
  }

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.server.listen(0, "127.0.0.1", resolve));
    return this;
  }

  get address(): string {
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    this.server.closeAllConnections();
    await closed;
  }

  /** Sends an event on the newest stream. */
  sendEvent(event: SchedulerEvent): void {
    this.sendRecord(JSON.stringify(event));
  }

  sendRecord(text: string): void {
    this.streams.at(-1)?.write(`${Buffer.byteLength(text)}\n${text}`);
  }

  breakStream(): void {
    this.streams.at(-1)?.destroy();
  }

  acceptHangingCalls(): void {
    for (const response of this.hanging.splice(0)) this.reply(response, { status: 202 });
  }

  ofType(type: string): SchedulerCall[] {
    return this.calls.filter((call) => call.type === type);
  }

  /** Resolves when the condition holds. It is checked after every request. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => void this.waiters.push(resolve));
  }

  private async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const parts: Buffer[] = [];
    for await (const part of request) parts.push(part as Buffer);
    const call = JSON.parse(Buffer.concat(parts).toString("utf8")) as SchedulerCall;
    this.calls.push(call);
    if (call.type === "SUBSCRIBE") this.subscribe(call, response);
    else this.reply(response, this.respond(call));
    const waiters = this.waiters;
    this.waiters = [];
    for (const wake of waiters) wake();
  }

  private subscribe(call: SchedulerCall, response: ServerResponse): void {
    if (this.redirectTo !== null) {
      response.writeHead(307, { Location: `//${this.redirectTo}/api/v1/scheduler` }).end();
      return;
    }
    if (this.rejectWith !== null) {
      response.writeHead(this.rejectWith.status).end(this.rejectWith.text);
      return;
    }
    this.subscribedAs.push(call.framework_id?.value);
    response.writeHead(200, {
      "Content-Type": "application/json",
      "Mesos-Stream-Id": `s${this.streams.length}`,
    });
    this.streams.push(response);
    this.sendEvent({
      type: "SUBSCRIBED",
      subscribed: {
        framework_id: { value: call.framework_id?.value ?? "f-1" },
        heartbeat_interval_seconds: this.heartbeatSeconds,
      },
    });
  }

  private reply(response: ServerResponse, scripted: ScriptedResponse): void {
    if (scripted === "disconnect") response.destroy();
    else if (scripted === "hang") this.hanging.push(response);
    else response.writeHead(scripted.status).end(scripted.text ?? "");
  }
}
