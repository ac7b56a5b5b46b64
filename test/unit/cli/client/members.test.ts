// A membership change whose leader is lost before it responds.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { changeMembers } from "../../../../src/cli/client/members.ts";

const ADD = { kind: "add-learner", id: "m2", raftAddress: "b:5052", apiAddress: "b:5050" } as const;

/** A leader that loses its leadership during the first change, before or after it has replicated the change. */
async function startLeader(isFirstChangeApplied: boolean) {
  const members = [{ id: "m1", kind: "voter" }];
  const leader = { changes: 0, target: { masters: [""], deadlineMs: performance.now() + 60_000 } };
  const server = createServer((request, response) => {
    if (request.method === "GET") {
      const isStatus = request.url === "/tepui/v1/status";
      response.end(JSON.stringify(isStatus ? { ready: true, members: [] } : { leader: "m1", members }));
      return;
    }
    const isFirst = ++leader.changes === 1;
    if (!isFirst || isFirstChangeApplied) members.push({ ...ADD, kind: "learner" });
    response.writeHead(isFirst ? 503 : 200).end(isFirst ? '{"refused":"lost-leadership"}' : "{}");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  leader.target.masters = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  return leader;
}

test.each([
  { isApplied: true, changes: 1 },
  { isApplied: false, changes: 2 },
])("is sent again only if the next leader lacks it (applied: $isApplied)", async ({ isApplied, changes }) => {
  const leader = await startLeader(isApplied);
  expect(await changeMembers(ADD, leader.target)).toEqual({ kind: "done" });
  expect(leader.changes).toBe(changes);
});
