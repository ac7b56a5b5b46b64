// The error when no master is reachable.
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { fetchAnyStatus } from "../../../../src/cli/client/masters.ts";

test("reports a failure that all masters share only once", async () => {
  const servers = [1, 2].map(() =>
    createServer((_request, response) => response.writeHead(400).end("speak HTTPS\n")),
  );
  const masters = await Promise.all(
    servers.map(
      (server) =>
        new Promise<string>((resolve) =>
          server.listen(0, "127.0.0.1", () => resolve(`127.0.0.1:${(server.address() as AddressInfo).port}`)),
        ),
    ),
  );
  await expect(fetchAnyStatus(masters)).rejects.toThrow(
    `cannot reach a master (${masters.join(", ")}: HTTP 400 speak HTTPS); set its address with --master host:port`,
  );
  for (const server of servers) server.close();
});
