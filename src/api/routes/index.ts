// Tepui's own routes on the masters. Clients import only the types, because zod is slow to load. The web UI is such a
// client, so nothing that this directory imports may use Node.
import type * as z from "zod";
import { ACCESS_ROUTES } from "./access.ts";
import { AGENT_ROUTES } from "./agents.ts";
import { BACKUP_ROUTES } from "./backups.ts";
import { CLUSTER_ROUTES, INTERNAL_ROUTES } from "./cluster.ts";
import { FRAMEWORK_ROUTES } from "./frameworks.ts";
import { IMAGE_ROUTES } from "./images.ts";
import { NAMESPACE_ROUTES } from "./namespaces.ts";
import { NETWORK_ROUTES } from "./networks.ts";
import { VOLUME_ROUTES } from "./volumes.ts";

export const ROUTES = {
  ...CLUSTER_ROUTES,
  ...ACCESS_ROUTES,
  ...NAMESPACE_ROUTES,
  ...AGENT_ROUTES,
  ...NETWORK_ROUTES,
  ...VOLUME_ROUTES,
  ...BACKUP_ROUTES,
  ...IMAGE_ROUTES,
  ...FRAMEWORK_ROUTES,
  ...INTERNAL_ROUTES,
};

export type Routes = typeof ROUTES;
export type RouteName = keyof Routes;

type Declared<Name extends RouteName> = Routes[Name] extends { readonly body: infer Body } ? Body : never;

/** JSON omits an optional field whose value is undefined. */
type Sendable<Value> = unknown extends Value
  ? Value
  : { readonly [Key in keyof Value]: Sendable<Value[Key]> | Unset<Value, Key> };
type Unset<Value, Key extends keyof Value> = Value extends readonly unknown[]
  ? never
  : Record<never, never> extends Pick<Value, Key>
    ? undefined
    : never;

/** The body that a client sends. */
export type SentBody<Name extends RouteName> = Sendable<z.input<Declared<Name>>>;

/** The body that a handler gets, after validation. */
export type ParsedBody<Name extends RouteName> = z.output<Declared<Name>>;
