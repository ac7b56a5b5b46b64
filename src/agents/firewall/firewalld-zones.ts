// Binds the containers' addresses to firewalld's default zone. Since version 2, firewalld applies no policy to a forwarded
// packet unless one of its addresses or interfaces is bound to a zone.
import { callFirewalld } from "./firewalld-client.ts";
import { matchSubnet } from "./rules.ts";

type ActiveZones = Readonly<Record<string, { readonly sources?: readonly string[] }>>;

/** Keeps a binding that covers the address or subnet, because the operator may have chosen its zone. */
export async function bindToDefaultZone(source: string, isPermanent: boolean): Promise<void> {
  const zones = await callFirewalld<ActiveZones>("zone.getActiveZones");
  const bound = Object.values(zones).flatMap(({ sources = [] }) => sources);
  if (bound.some((each) => matchSubnet(source.replace(/\/.*/, ""), each))) return;
  const zone = await callFirewalld<string>("getDefaultZone");
  if (isPermanent && (await callFirewalld("config.getZoneOfSource", [source])) === "")
    await changePermanently("addSource", zone, source);
  await callFirewalld("zone.addSource", [zone, source]);
}

export async function unbindFromDefaultZone(source: string): Promise<void> {
  const zone = await callFirewalld<string>("getDefaultZone");
  if ((await callFirewalld("config.getZoneOfSource", [source])) === zone)
    await changePermanently("removeSource", zone, source);
  if ((await callFirewalld("zone.getZoneOfSource", [source])) === zone)
    await callFirewalld("zone.removeSource", [zone, source]);
}

async function changePermanently(method: string, zone: string, source: string): Promise<void> {
  await callFirewalld(
    `config.zone.${method}`,
    [source],
    await callFirewalld<string>("config.getZoneByName", [zone]),
  );
}
