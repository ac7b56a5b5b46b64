// An emulated agent to and from which volumes can move. It passes every admission check at once.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import type { RegisterAgent } from "../../src/contract/agent-protocol.ts";
import { EmulatedAgent } from "../fleet/agents.ts";

const LOOPBACK = "127.0.0.1";

export class VolumeAgent extends EmulatedAgent {
  /** A drain asks the agent itself for its layers, so the address that it registers must be its own. */
  readonly #api = createServer((_request, response) => response.end("[]")).unref();

  override async start(): Promise<void> {
    await once(this.#api.listen(0, LOOPBACK), "listening");
    await super.start();
  }

  protected override registration(): RegisterAgent {
    const frame = super.registration();
    const { port } = this.#api.address() as AddressInfo;
    return { ...frame, ip: LOOPBACK, info: { ...frame.info, port }, movesVolumes: true };
  }

  protected override onFrame(frame: MasterFrame): void {
    if (frame.kind === "admission-query")
      this.link.send({ kind: "admission-result", id: frame.id, status: "passed", reason: "" });
    super.onFrame(frame);
  }
}
