// A request reaches only the member or instance that it names.
// Guards: data.
import { expect, test, vi } from "vitest";
import {
  listMembers,
  replaceInstance,
  replaceMember,
} from "../../../../../src/frameworks/services/api/handlers/members.ts";
import { json } from "../../../../../src/frameworks/shared/api/reply.ts";
import { app, running, stateOf } from "./fake-services.ts";

const MEMBER = { ...running("/db", 1), member: { number: 1, state: "existing" } } as const;
const STATE = stateOf(
  [app("/web"), app("/db", { labels: { TEPUI_MEMBERS: "true" } })],
  [running("/web", 2), MEMBER],
);

async function send(handle: (context: never, request: never) => unknown, params: object) {
  const changeMember = vi.fn(async () => undefined);
  const context = { services: { state: () => STATE, changeMember } };
  const response = await handle(context as never, { params, query: new URLSearchParams() } as never);
  return { response, changes: changeMember.mock.calls.length };
}

test.each([
  [listMembers, { id: "none" }, 404, "App '/none' does not exist"],
  [replaceMember, { id: "none", number: "1" }, 404, "App '/none' does not exist"],
  [
    replaceMember,
    { id: "web", number: "1" },
    409,
    "/web has no members, because it lacks the label TEPUI_MEMBERS",
  ],
  [replaceInstance, { id: "web", instance: MEMBER.id }, 404, `/web has no instance ${MEMBER.id}`],
  [replaceInstance, { id: "web", instance: "none" }, 404, "/web has no instance none"],
])(
  "a request for what the service does not have changes nothing: case %#",
  async (handle, params, status, message) => {
    expect(await send(handle, params)).toMatchObject({
      response: { status, content: { value: { message } } },
      changes: 0,
    });
  },
);

test("only instances with a number are listed as members", async () => {
  expect((await send(listMembers, { id: "web" })).response).toEqual(json({ members: [] }));
  expect((await send(listMembers, { id: "db" })).response).toMatchObject(
    json({ members: [{ name: "db-1" }] }),
  );
});
