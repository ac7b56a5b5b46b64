// Every principal has its own stores, so `tepui store put` can create a second store with the name of another principal's.
// This check keeps that from happening unnoticed.

import { fetchPrincipal } from "../../../frameworks/runtime/master-queries.ts";
import { resolvePlatform } from "../../../frameworks/sdk/default-platform.ts";
import { printNotice } from "../../output/terminal.ts";

const SERVICES_STORES = ["marathon", "jobs"];
const SECRET_HINT = "To set a secret for services and jobs, use: tepui secret set NAME";

/**
 * @param owners the owners of the visible stores with this name
 * @throws Error if the user probably means the services' store
 */
export async function checkStoreOwner(
  store: string,
  owners: readonly string[],
  masters: readonly string[],
): Promise<void> {
  const isServicesStore = SERVICES_STORES.includes(store);
  if (owners.includes("") || (owners.length === 0 && !isServicesStore)) return;
  const self = (await fetchPrincipal(masters, resolvePlatform())) ?? "";
  const other = owners.find((owner) => owner !== self);
  const isNew = !owners.includes(self);
  if (other === undefined) {
    if (isNew && self !== "")
      printNotice(
        `creating a store ${store} owned by ${self}; only services that run as ${self} read it. ${SECRET_HINT}`,
      );
    return;
  }
  const text = `the store ${store} belongs to ${other}: to change it, add --owner ${other}`;
  if (isServicesStore && isNew) throw new Error(`${text}. ${SECRET_HINT}`);
  if (isServicesStore || isNew)
    printNotice(`${text}. Writing to a separate store of the same name that belongs to you`);
}
