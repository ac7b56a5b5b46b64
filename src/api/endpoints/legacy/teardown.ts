// `/teardown`: a form with the id of the framework to remove, together with its tasks.
import { badRequest } from "../../http/reply.ts";
import type { CallParser } from "../request.ts";

export const parseTeardown: CallParser<"TEARDOWN"> = ({ body }) => {
  const value = new URLSearchParams(body).get("frameworkId");
  if (value !== null) return { type: "TEARDOWN", teardown: { framework_id: { value } } };
  return badRequest("Missing 'frameworkId' query parameter in the request body");
};
