// The routes for named volumes and Ceph.
import * as z from "zod";
import { json } from "../../contract/calls/route.ts";
import {
  type CephInfo,
  parseVolumeSize,
  type VolumeInfo,
  type VolumeListing,
  type VolumeMovePlan,
} from "../../contract/named-volumes.ts";
import { CEPH_MONITORS_MAX } from "../ceph/limits.ts";
import { FLAG, fields, list, type MasterRoutes, must, onlyFields } from "./fields.ts";

export const OWNER = { owner: "The principal that owns the volume. Default: the client's." };
export const NAMED = { required: { name: "`NAME` or `SCOPE/NAME`." }, query: OWNER };
export const AGENT = z.string(must("be the id or hostname of an agent")).optional();

const A_SIZE = must('be a number of megabytes, or a size such as "10G"');
const SIZE = z.union([z.number(), z.string()], A_SIZE).transform(parseVolumeSize).pipe(z.number(A_SIZE));
const VOLUME = json<VolumeInfo>("NamedVolume");
const CREATION = {
  query: OWNER,
  body: fields("NamedVolumeRequest", {
    name: z.string(),
    size: SIZE.nullish(),
    agent: AGENT,
    driver: z.string().nullish(),
  }),
  response: VOLUME,
};

// Agents write these values into arguments and configuration files.
const CEPH_NAME = z
  .string(must('be a name of letters, digits, "_", "." and "-"'))
  .trim()
  .regex(/^\w[\w.-]{0,99}$/);
const MONITOR = z
  .string(must('be an address such as "10.0.0.1" or "v2:mon-a:3300"'))
  .trim()
  .regex(/^([vV][12]:)?(\w[\w.-]{0,252}|\[[\da-fA-F:.]{2,45}\])(:\d{1,5})?$/);
const CEPH_REQUEST = fields("CephRequest", {
  monitors: list(MONITOR).min(1).max(CEPH_MONITORS_MAX).exactOptional(),
  pool: CEPH_NAME.exactOptional(),
  user: z
    .string()
    .trim()
    .transform((name) => name.replace(/^client\./, ""))
    .pipe(CEPH_NAME)
    .exactOptional(),
  key: z
    .string(must("be the output of `ceph auth get-key`"))
    .trim()
    .regex(/^[A-Za-z\d+/]{1,200}={0,2}$/)
    .exactOptional(),
  isEncrypted: FLAG,
  namespaceLimit: z.union([z.number(), z.string()], A_SIZE).nullish(),
});
const CEPH = json<CephInfo>("Ceph");

/** The handlers authorize each volume by its owner or its path. */
export const VOLUME_ROUTES = {
  /** List the named volumes that the client may view. */
  "GET /tepui/v1/volumes": {
    query: {
      owner: "Only the volumes of this principal.",
      frameworkId: "Only the volumes that this framework can mount.",
      name: "Only this volume, and nothing about agents.",
      shared: "`true` adds the shared storage that tasks mount.",
    },
    response: json<VolumeListing>("NamedVolumeList"),
  },
  /** Create a named volume. */
  "POST /tepui/v1/volumes": {
    ...CREATION,
    statuses: { 409: "The volume exists with another size or agent, or the agent has no room." },
  },
  /** Create a named volume on Ceph. */
  "POST /tepui/v1/rbd-volumes": {
    ...CREATION,
    statuses: { 409: "The volume exists with another size or driver, or Ceph is not configured." },
  },
  /** Resize a named volume. */
  "PUT /tepui/v1/volumes": {
    ...NAMED,
    body: fields("NamedVolumeSize", { size: SIZE }),
    response: VOLUME,
    statuses: { 404: "No such volume.", 409: "The agent or the quota has no room." },
  },
  /** Delete a named volume and its data. */
  "DELETE /tepui/v1/volumes": {
    ...NAMED,
    query: {
      ...OWNER,
      createdAt: "Only if the volume has this `createdAt`. A retry then spares a new volume.",
    },
    statuses: { 404: "No such volume.", 409: "A task uses the volume." },
  },
  /**
   * Start to move a named volume to another agent. Checks the target and pulls the images of the volume's tasks there, also with
   * `dryRun`. The volume's `move` in the listing shows the progress.
   */
  "POST /tepui/v1/volumes/move": {
    ...NAMED,
    body: onlyFields("NamedVolumeMoveRequest", { agent: AGENT, dryRun: FLAG, force: FLAG }),
    response: json<VolumeMovePlan>("NamedVolumeMove"),
    statuses: { 404: "No such volume or agent.", 409: "The volume cannot move there." },
  },
  /** Cancel the move of a named volume. */
  "DELETE /tepui/v1/volumes/move": {
    ...NAMED,
    statuses: { 404: "No such volume.", 409: "The volume has already switched." },
  },
  /** Keep a named volume under the name `NAME-replaced-N`. The next launch creates an empty volume. Tasks on an absent agent end, and are fenced. */
  "POST /tepui/v1/volumes/set-aside": {
    ...NAMED,
    statuses: { 409: "The volume is in use, moving or being restored." },
  },
  /** Get the configuration of Ceph, without its key. */
  "GET /tepui/v1/ceph": {
    needs: ["get_endpoints"],
    query: {
      check: "`true` also has up to 100 connected agents check the pool.",
      orphans: "`true` also lists this cluster's images that no volume has.",
    },
    response: CEPH,
  },
  /** Set the pool for Ceph volumes, and its key. The body has `monitors`, `pool`, `user` and `key`, or only `namespaceLimit`. */
  "PUT /tepui/v1/ceph": {
    needs: ["change_members"],
    body: CEPH_REQUEST,
    response: CEPH,
    statuses: { 409: "No agent can use the pool, or volumes are in another pool." },
  },
  /** Stop using Ceph. */
  "DELETE /tepui/v1/ceph": {
    needs: ["change_members"],
    response: CEPH,
    statuses: { 409: "Ceph volumes exist." },
  },
} as const satisfies MasterRoutes;
