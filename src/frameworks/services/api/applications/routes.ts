// The routes of releases and applications, which Marathon does not have.
import { postRelease } from "./apply.ts";
import { deleteApplication } from "./remove.ts";
import { rollBackApplication } from "./rollback.ts";
import { getApplication, listApplications } from "./views.ts";

export const APPLICATION_ROUTES = [
  { method: "POST", path: "/v2/releases", permission: "change", handle: postRelease, body: "json" },
  { method: "GET", path: "/v2/applications", permission: "view", handle: listApplications },
  { method: "GET", path: "/v2/applications/{id+}", permission: "view", handle: getApplication },
  {
    method: "POST",
    path: "/v2/applications/{id+}/rollback",
    permission: "change",
    handle: rollBackApplication,
  },
  { method: "DELETE", path: "/v2/applications/{id+}", permission: "change", handle: deleteApplication },
] as const;
