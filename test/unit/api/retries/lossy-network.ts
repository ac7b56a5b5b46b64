// A transport to a real API that loses the response to one request, or delays the request itself.
import { FrameworkError, type Platform } from "../../../../src/frameworks/sdk/index.ts";
import { openTransport } from "../../../../src/frameworks/sdk/transport/http.ts";

type Deliver = () => Promise<number>;

export class LossyNetwork {
  /** The method and path of each request of the client. */
  readonly sent: string[] = [];
  #fault: ((deliver: Deliver) => Promise<unknown>) | undefined;

  readonly connect: Platform["connect"] = (trust) => {
    const transport = openTransport(trust);
    return {
      close: () => transport.close(),
      request: async (request) => {
        this.sent.push(`${request.method} ${request.path}`);
        const fault = request.method === "GET" ? undefined : this.#fault;
        if (fault === undefined) return await transport.request(request);
        this.#fault = undefined;
        const { signal: _, ...unabortable } = request;
        await fault(async () => {
          const response = await transport.request(unabortable);
          response.close();
          return response.status;
        });
        throw new FrameworkError("connection-lost", "socket hang up");
      },
    };
  };

  /** The next write is delivered, then `meanwhile` runs, and then the connection breaks. */
  loseResponse(meanwhile: () => unknown = () => undefined): void {
    this.#fault = (deliver) => deliver().then(meanwhile);
  }

  /** The connection of the next write breaks after `meanwhile`. @returns the function that delivers the write late */
  delayRequest(meanwhile: () => unknown = () => undefined): Deliver {
    let delayed: Deliver = () => Promise.reject(new Error("no write was sent"));
    this.#fault = async (deliver) => {
      delayed = deliver;
      await meanwhile();
    };
    return () => delayed();
  }
}
